<?php
// Loads Debian's Doctrine DBAL and the classes of its tests, and names the server.

require 'Doctrine/DBAL/autoload.php';
require 'Doctrine/Deprecations/autoload.php';
require 'Symfony/Component/Cache/autoload.php';
require 'Symfony/Component/Console/autoload.php';

spl_autoload_register(function (string $class): void {
    $file = strtr(str_replace('Doctrine\\DBAL\\Tests\\', 'tests/', $class), '\\', '/') . '.php';
    if (str_starts_with($file, 'tests/') && is_file($file)) {
        require $file;
    }
});

$GLOBALS['db_driver'] = 'pdo_mysql';
$GLOBALS['db_host'] = '127.0.0.1';
$GLOBALS['db_port'] = getenv('TIDEGATE_MYSQL_PORT');
$GLOBALS['db_user'] = 'root';
$GLOBALS['db_password'] = '';
$GLOBALS['db_dbname'] = 'test';
$GLOBALS['db_charset'] = 'utf8mb4';
