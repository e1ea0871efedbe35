<?php
// Fills or browses Debian's WordPress: php wordpress.php STEP SITE SEED
[, $step, $site, $seed] = $argv;
define('DB_HOST', '127.0.0.1:' . getenv('TIDEGATE_MYSQL_PORT'));
define('WP_INSTALLING', $step === 'fill');
const DB_NAME = 'tidegate', DB_USER = 'app', DB_PASSWORD = 'secret', DB_CHARSET = 'utf8mb4', DB_COLLATE = '';
const ABSPATH = '/usr/share/wordpress/', WP_HOME = 'http://127.0.0.1', WP_SITEURL = WP_HOME;
const WP_HTTP_BLOCK_EXTERNAL = true, AUTOMATIC_UPDATER_DISABLED = true, DISABLE_WP_CRON = true, WP_DISABLE_FATAL_ERROR_HANDLER = true;
define('UPLOADS', "../../..$site");
$_SERVER += ['HTTP_HOST' => '127.0.0.1', 'REQUEST_URI' => '/', 'REQUEST_METHOD' => 'GET'];
$table_prefix = 'wp_';
require ABSPATH . 'wp-settings.php';
require_once ABSPATH . 'wp-admin/includes/admin.php';
require_once ABSPATH . 'wp-admin/includes/upgrade.php';
add_filter('pre_wp_mail', '__return_true');
// The installer would otherwise request its own pages, which nothing serves.
add_filter('pre_http_request', fn () => new WP_Error('offline'));

const USERS = 40, CATEGORIES = 20, POSTS = 500, COMMENTS = 600;

function pick(array $values)
{
    return $values[mt_rand(0, count($values) - 1)];
}

function words(int $most): string
{
    static $words;
    $words ??= file(__DIR__ . '/words.txt', FILE_IGNORE_NEW_LINES);
    return implode(' ', array_map(fn () => pick($words), range(1, mt_rand(1, $most))));
}

// Few hours are used, so that some rows have the same time.
function moment(): string
{
    return sprintf('%d-%02d-%02d %02d:00:00', mt_rand(2020, 2022), mt_rand(1, 12), mt_rand(1, 28), pick([0, 9, 23]));
}

function succeeded($result)
{
    return is_wp_error($result) ? throw new Exception($result->get_error_message()) : $result;
}

function fill(): void
{
    wp_install('Harbour', 'admin', 'admin@example.com', false, '', 'Long-enough-1');
    // The installer has probed for tables that did not exist.
    $GLOBALS['EZSQL_ERROR'] = [];
    wp_set_current_user(1);
    wp_defer_term_counting(true);
    foreach (range(2, USERS) as $number) {
        $login = pick(['pilot', 'Mate', 'bosun', 'Cook']) . mt_rand(1, 99) . "-$number";
        succeeded(wp_insert_user(['user_login' => $login, 'user_pass' => 'Long-enough-2', 'user_email' => "$login@example.com",
            'display_name' => words(2), 'last_name' => words(1), 'user_registered' => moment(),
            'role' => pick(['editor', 'author', 'author', 'subscriber'])]));
    }
    foreach (range(2, CATEGORIES) as $number) {
        succeeded(wp_insert_term(words(2) . " $number", 'category', ['parent' => pick([0, mt_rand(1, $number - 1)]), 'description' => words(3)]));
    }
    $ids = [];
    foreach (range(1, POSTS) as $number) {
        $type = pick(['post', 'post', 'post', 'post', 'page', 'attachment']);
        $meta = ['price' => mt_rand(0, 400) / 4, 'port' => words(1), 'sailed' => substr(moment(), 0, 10), 'featured' => 'yes'];
        $ids[] = succeeded(wp_insert_post(wp_slash(['post_type' => $type, 'post_title' => words(3), 'post_content' => words(12),
            'post_excerpt' => pick(['', words(3)]), 'post_date' => moment(), 'post_author' => mt_rand(1, 15), 'menu_order' => mt_rand(0, 5),
            'post_status' => pick(['publish', 'publish', 'publish', 'publish', 'draft', 'private', 'pending']),
            'post_parent' => $type === 'post' || !$ids ? 0 : pick([0, pick($ids)]),
            'post_mime_type' => $type === 'attachment' ? pick(['image/png', 'image/jpeg', 'application/pdf']) : '',
            'post_category' => [mt_rand(1, CATEGORIES), mt_rand(1, 5)], 'tags_input' => explode(' ', words(4)),
            'meta_input' => array_filter($meta, fn () => mt_rand(0, 3) > 0)]), true));
    }
    $last = [];
    foreach (range(1, COMMENTS) as $number) {
        $post = pick([pick($ids), $ids[mt_rand(0, 9)]]);
        $last[$post] = wp_insert_comment(wp_slash(['comment_post_ID' => $post, 'comment_author' => words(2), 'comment_content' => words(8),
            'comment_author_email' => pick(['a', 'B', 'c', 'D']) . '@example.com', 'comment_date' => moment(), 'user_id' => mt_rand(0, 9),
            'comment_approved' => pick(['1', '1', '1', '0', 'spam']), 'comment_parent' => pick([0, $last[$post] ?? 0]),
            'comment_type' => pick(['comment', 'comment', 'pingback']), 'comment_meta' => ['rating' => mt_rand(1, 12)]]));
    }
    stick_post($ids[3]);
    wp_defer_term_counting(false);
}

// Calls $list with each filter in each order. The direction alternates at random.
function in_each_order(callable $list, array $filters, array $orders): void
{
    foreach ($filters as $filter) {
        foreach ($orders as $order) {
            $list($filter + (is_array($order) ? $order : ['orderby' => $order]) + ['order' => pick(['ASC', 'DESC'])]);
        }
    }
}

function browse_posts(): void
{
    $any = ['post_type' => ['post', 'page', 'attachment'], 'post_status' => 'any'];
    $meta = fn (string $key, string $compare, $value = '', string $type = 'CHAR') => compact('key', 'compare', 'value', 'type');
    $page = fn () => pick([['paged' => 1], ['paged' => 2], ['posts_per_page' => 50], ['nopaging' => true, 'fields' => 'ids']]);
    $slugs = wp_list_pluck(get_posts(['numberposts' => 60, 'orderby' => 'ID']), 'post_name');
    in_each_order(fn ($query) => new WP_Query($query + $page()), [
        [], $any, ['post_type' => 'page'], ['author__in' => [2, 3, 5]], ['year' => 2021], ['cat' => '2,3'], ['cat' => '-2'],
        ['category__and' => [2, 3]], ['tag' => 'harbour,kiel,cafe'], ['tag' => 'anchor', 'cat' => '1,2,3,4'], ['s' => 'HARBOUR'],
        ['s' => 'cafe -tide'], ['s' => "o'brien"], ['s' => '100%'], ['s' => 'маяк', 'cat' => '1,2,4'], ['comment_count' => ['value' => 1, 'compare' => '>']],
        ['post_name__in' => $slugs, 'cat' => '1,2,3,4,5'], $any + ['post_mime_type' => 'image'],
        ['date_query' => [['after' => '2020-06-01', 'before' => '2022-03-01'], ['dayofweek' => [2, 6], 'compare' => 'BETWEEN'], ['hour' => 9]]],
        ['tax_query' => ['relation' => 'OR', ['taxonomy' => 'post_tag', 'operator' => 'NOT EXISTS'], ['taxonomy' => 'category', 'terms' => [4, 7]]]],
        $any + ['meta_query' => [$meta('price', 'BETWEEN', [10, 60], 'DECIMAL(10,2)')]], $any + ['meta_query' => [$meta('featured', 'NOT EXISTS')]],
        ['meta_query' => [$meta('port', '>=', 'k'), $meta('sailed', '<', '2022-01-01', 'DATE')]],
        $any + ['meta_query' => ['relation' => 'OR', $meta('port', 'IN', ['KIEL', 'arhus', 'grosse']), $meta('price', '>', 90, 'NUMERIC')]],
        ['meta_query' => [$meta('port', 'REGEXP', '^[a-h]')]],
    ], [
        'date', 'title', 'name', 'author', 'modified', 'comment_count', 'type', 'parent', 'menu_order title', 'relevance',
        ['orderby' => ['type' => 'DESC', 'name' => 'ASC']], ['orderby' => 'meta_value', 'meta_key' => 'port'],
        ['orderby' => 'meta_value_num ID', 'meta_key' => 'price'], ['orderby' => 'meta_value', 'meta_key' => 'sailed', 'meta_type' => 'DATE'],
    ]);
}

function browse_others(): void
{
    in_each_order(fn ($query) => get_comments($query + ['number' => pick([20, 50]), 'paged' => pick([1, 2]), 'no_found_rows' => false]), [
        [], ['status' => 'hold'], ['search' => 'hafen'], ['post_type' => 'page'], ['post_author__in' => [2, 3, 4], 'type' => 'comment'],
        ['author_email' => 'b@example.com'], ['hierarchical' => 'threaded', 'status' => 'approve'],
        ['author_email' => 'A@example.com', 'meta_query' => [['key' => 'rating', 'value' => 5, 'compare' => '>', 'type' => 'NUMERIC']]],
    ], ['comment_date_gmt', 'comment_author', 'comment_author_email', 'comment_approved', 'comment_post_ID', ['orderby' => 'meta_value', 'meta_key' => 'rating']]);
    in_each_order(fn ($query) => get_terms($query + ['taxonomy' => ['category', 'post_tag'], 'number' => pick([0, 15])]), [
        [], ['taxonomy' => 'post_tag'], ['search' => 'ar'], ['parent' => 0], ['object_ids' => range(10, 40)], ['name' => ['KIEL', 'cafe', 'Tide', 'uber']],
    ], ['name', 'slug', 'count', 'term_id', 'description', 'parent']);
    in_each_order(fn ($query) => new WP_User_Query($query + ['number' => pick([10, 50])]), [
        [], ['role' => 'author'], ['role__not_in' => ['subscriber']], ['search' => '*mate*'], ['search' => 'bo*'], ['has_published_posts' => true],
        ['capability' => 'edit_posts'],
    ], ['login', 'email', 'nicename', 'display_name', 'registered', 'post_count', ['orderby' => 'meta_value', 'meta_key' => 'last_name']]);
}

function browse_pages(): void
{
    global $post;
    foreach (['posts', 'pages', 'media', 'comments', 'categories', 'tags', 'users', 'search'] as $route) {
        foreach ([[], ['search' => 'a'], ['per_page' => 5, 'page' => 2]] as $query) {
            wp_cache_flush();
            $request = new WP_REST_Request('GET', "/wp/v2/$route");
            $request->set_query_params($query);
            succeeded(rest_do_request($request)->as_error());
        }
    }
    ob_start();
    foreach (['yearly', 'monthly', 'weekly', 'daily', 'postbypost', 'alpha'] as $type) {
        wp_get_archives(['type' => $type, 'show_post_count' => true, 'limit' => pick(['', 12])]);
    }
    foreach (get_posts(['numberposts' => 12]) as $post) {
        wp(['year' => get_the_date('Y'), 'monthnum' => get_the_date('n')]);
        get_calendar();
        get_adjacent_post(true);
        get_adjacent_post(false, '2', false);
    }
    wp_list_authors(['optioncount' => true]);
    wp_list_pages();
    wp_tag_cloud();
    meta_form();
    ob_end_clean();
    array_map('wp_count_posts', ['post', 'page']);
    wp_count_attachments();
    wp_count_comments();
    count_users();
    count_many_users_posts(range(1, 15));
    get_pending_comments_num(range(1, 60));
    get_available_post_mime_types();
}

mt_srand((int) $seed);
if ($step === 'fill') {
    fill();
} else {
    wp_set_current_user(1);
    browse_posts();
    browse_others();
    browse_pages();
}
if (!empty($EZSQL_ERROR)) {
    throw new Exception('The database has reported errors: ' . json_encode($EZSQL_ERROR));
}
