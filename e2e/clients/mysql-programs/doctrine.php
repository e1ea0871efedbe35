<?php
require 'Doctrine/ORM/autoload.php';

use Doctrine\DBAL\{DriverManager, LockMode};
use Doctrine\ORM\Mapping\{Column, Driver\AttributeDriver, Entity, GeneratedValue, Id, ManyToOne, Version};
use Doctrine\ORM\Tools\{Pagination\Paginator, SchemaTool};
use Doctrine\ORM\{Configuration, EntityManager};

#[Entity]
class Port
{
    #[Id, Column, GeneratedValue] public int $id;
    #[Column(unique: true)] public string $name = 'Kiel';
}

#[Entity]
class Ship
{
    #[Id, Column, GeneratedValue] public int $id;
    #[Column(type: 'integer'), Version] public int $version;
    #[Column(type: 'decimal', precision: 8, scale: 2)] public string $price = '19.99';
    #[Column(type: 'json')] public array $cargo = ['wheat' => 3];

    public function __construct(#[Column] public string $name, #[ManyToOne(cascade: ['persist'])] public Port $port)
    {
    }
}

function check($actual, $wanted): void
{
    if ($actual !== $wanted) {
        throw new Exception(json_encode($actual) . ' instead of ' . json_encode($wanted));
    }
}

$config = new Configuration();
$config->setMetadataDriverImpl(new AttributeDriver([]));
$config->setProxyDir(sys_get_temp_dir());
$config->setProxyNamespace('Proxies');
$config->setAutoGenerateProxyClasses(Doctrine\Common\Proxy\AbstractProxyFactory::AUTOGENERATE_EVAL);
$db = DriverManager::getConnection(['url' => 'pdo-mysql://app:secret@127.0.0.1:' . getenv('TIDEGATE_MYSQL_PORT') . '/tidegate?charset=utf8mb4']);
$manager = new EntityManager($db, $config);
$classes = array_map([$manager, 'getClassMetadata'], [Port::class, Ship::class]);
$schema = new SchemaTool($manager);
$schema->createSchema($classes);
check($schema->getUpdateSchemaSql($classes), []);

$port = new Port();
$manager->persist(new Ship('Pamir', $port));
$manager->persist(new Ship('Tug', $port));
$manager->flush();
$manager->clear();
$found = new Paginator($manager->createQuery("SELECT s, p FROM Ship s JOIN s.port p WHERE s.name LIKE 'pa%' ORDER BY p.name")->setMaxResults(5));
check([count($found), iterator_to_array($found)[0]->cargo], [1, ['wheat' => 3]]);
$manager->wrapInTransaction(fn () => $manager->find(Ship::class, 2, LockMode::PESSIMISTIC_WRITE)->price = '0.01');
check($manager->createQuery('SELECT SUM(s.price) FROM Ship s')->getSingleScalarResult(), '20.00');

$db->executeStatement('ALTER TABLE Ship ADD crew INT, MODIFY name VARCHAR(20)');
$schema->updateSchema($classes);
check($schema->getUpdateSchemaSql($classes), []);
$schema->dropDatabase();
echo "all steps passed\n";
