<?php
// One step inside a WordPress site: php wordpress.php ROOT STEP [PLUGIN]
[, $root, $step] = $argv;
$_SERVER['HTTP_HOST'] = '127.0.0.1';
if ($step === 'install') {
    define('WP_INSTALLING', true);
}
require "$root/wp-load.php";
require_once ABSPATH . 'wp-admin/includes/admin.php';
require_once ABSPATH . 'wp-admin/includes/upgrade.php';
add_filter('pre_wp_mail', '__return_true');
if ($step !== 'install') {
    wp_set_current_user(1);
}

function check($actual, $wanted): void
{
    if ($actual != $wanted) {
        throw new Exception(json_encode($actual) . ' instead of ' . json_encode($wanted));
    }
}

function rest(string $path, array $query = []): array
{
    $request = new WP_REST_Request('GET', $path);
    $request->set_query_params($query);
    $response = rest_do_request($request);
    check($response->get_status(), 200);
    return json_decode(json_encode($response->get_data()), true);
}

function matomo_report(string $method, array $more = [])
{
    WpMatomo\Bootstrap::do_bootstrap();
    Piwik\Config::getInstance()->General['enable_browser_archiving_triggering'] = 1;
    Piwik\ArchiveProcessor\Rules::setBrowserTriggerArchiving(true);
    return Piwik\Access::doAsSuperUser(fn () => Piwik\API\Request::processRequest($method, $more + ['idSite' => 1, 'period' => 'day', 'date' => 'today']));
}

switch ($step) {
    case 'install':
        wp_install('Harbour', 'admin', 'admin@example.com', false, '', 'Long-enough-1');
        update_option('permalink_structure', '');
        break;
    case 'post':
        $id = wp_insert_post(['post_title' => 'Ölhafen Café', 'post_content' => 'A harbour 🌊', 'post_status' => 'publish', 'tags_input' => ['ports']]);
        wp_insert_comment(['comment_post_ID' => $id, 'comment_content' => 'Calm']);
        add_post_meta($id, 'depth', '12');
        check(count(get_posts(['tag' => 'ports', 'meta_query' => [['key' => 'depth', 'value' => 9, 'compare' => '>', 'type' => 'NUMERIC']]])), 1);
        break;
    case 'upgrade':
        check(dbDelta(wp_get_db_schema()), []);
        dbDelta("CREATE TABLE wp_ships (\nid bigint(20) NOT NULL,\nPRIMARY KEY  (id)\n)");
        check(count(dbDelta("CREATE TABLE wp_ships (\nid bigint(20) NOT NULL,\nname varchar(9),\nPRIMARY KEY  (id),\nKEY name (name)\n)")), 2);
        break;
    case 'activate':
        check(activate_plugin("$argv[3]/$argv[3].php"), null);
        break;
    case 'products':
        delete_transient('_wc_activation_redirect');
        $product = new WC_Product_Simple();
        $product->set_props(['name' => 'Anchor', 'sku' => 'A1', 'regular_price' => '19.99', 'manage_stock' => true, 'stock_quantity' => 5]);
        $product->save();
        $coupon = new WC_Coupon();
        $coupon->set_props(['code' => 'tide', 'amount' => 5, 'usage_limit' => 1]);
        $coupon->save();
        check(count(WC_Data_Store::load('product')->search_products('anchor')), 2);
        break;
    case 'order':
        wc_load_cart();
        WC()->cart->add_to_cart(wc_get_product_id_by_sku('A1'), 2);
        WC()->cart->apply_coupon('tide');
        WC()->cart->calculate_totals();
        $order = wc_get_order(WC()->checkout()->create_order(['billing_email' => 'pilot@example.com', 'payment_method' => 'cod']));
        $order->payment_complete();
        check([$order->get_total(), wc_get_product(wc_get_product_id_by_sku('A1'))->get_stock_quantity()], ['34.98', 3]);
        check(count(wc_get_orders(['billing_email' => 'pilot@example.com'])), 1);
        Automattic\WooCommerce\Internal\Admin\Schedulers\OrdersScheduler::import($order->get_id());
        break;
    case 'actions':
        $store = new ActionScheduler_DBStore();
        $id = as_schedule_single_action(time() - 60, 'high_tide', [1], 'harbour', true);
        check(as_schedule_single_action(time() - 60, 'high_tide', [1], 'harbour', true), 0);
        $claim = $store->stake_claim(5, null, [], 'harbour');
        check([$claim->get_actions(), $store->stake_claim(5, null, [], 'harbour')->get_actions()], [[$id], []]);
        add_action('high_tide', '__return_true');
        ActionScheduler::runner()->process_action($id);
        $store->release_claim($claim);
        check($store->get_status($id), 'complete');
        check(as_get_scheduled_actions(['search' => 'high_t'], 'ids'), [$id]);
        break;
    case 'reports':
        $days = ['after' => gmdate('c', time() - 86400), 'before' => gmdate('c', time() + 86400)];
        check(rest('/wc-analytics/reports/revenue/stats', $days)['totals']['total_sales'], 34.98);
        foreach (['products', 'orders', 'coupons', 'customers', 'stock'] as $report) {
            check(count(rest("/wc-analytics/reports/$report", $days)), 1);
        }
        foreach (['orders' => 'orders_count', 'products' => 'orders_count', 'coupons' => 'orders_count', 'customers' => 'customers_count'] as $report => $total) {
            check(rest("/wc-analytics/reports/$report/stats", $days + ['interval' => 'week'])['totals'][$total], 1);
        }
        foreach (['categories', 'variations', 'taxes', 'taxes/stats', 'downloads', 'downloads/stats', 'stock/stats'] as $report) {
            rest("/wc-analytics/reports/$report", $days);
        }
        rest('/wc-analytics/leaderboards', $days);
        check(rest('/wc/v3/reports/sales')[0]['total_orders'], 1);
        break;
    case 'variations':
        $size = new WC_Product_Attribute();
        $size->set_name('size');
        $size->set_options(['short', 'long']);
        $size->set_variation(true);
        $rope = new WC_Product_Variable();
        $rope->set_props(['name' => 'Rope', 'attributes' => [$size]]);
        $rope->save();
        foreach (['short' => '4.50', 'long' => '12'] as $name => $price) {
            $variation = new WC_Product_Variation();
            $variation->set_props(['parent_id' => $rope->get_id(), 'attributes' => ['size' => $name], 'regular_price' => $price]);
            $variation->save();
        }
        WC_Product_Variable::sync($rope->get_id());
        check(wc_get_product($rope->get_id())->get_variation_price('max'), 12);
        check(array_column(rest('/wc/v3/products', ['orderby' => 'price', 'order' => 'asc']), 'name'), ['Rope', 'Anchor']);
        break;
    case 'refund':
        [$order] = wc_get_orders(['type' => 'shop_order']);
        wc_create_refund(['order_id' => $order->get_id(), 'amount' => '4.98']);
        check(wc_get_order($order->get_id())->get_remaining_refund_amount(), 30);
        check(array_column(rest('/wc/v3/orders', ['search' => 'pilot']), 'id'), [$order->get_id()]);
        break;
    case 'tools':
        $tools = new WC_REST_System_Status_Tools_Controller();
        foreach (['clear_transients', 'clear_expired_transients', 'delete_orphaned_variations', 'clear_expired_download_permissions',
            'regenerate_product_lookup_tables', 'recount_terms', 'clear_sessions', 'verify_db_tables'] as $tool) {
            check([$tool, $tools->execute_tool($tool)['success']], [$tool, true]);
        }
        WC_Install::create_tables();
        ActionScheduler::runner()->run();
        check(as_get_scheduled_actions(['status' => 'failed', 'search' => 'lookup'], 'ids'), []);
        break;
    case 'matomo':
        (new WpMatomo\Installer(new WpMatomo\Settings()))->install();
        (new WpMatomo\Settings())->apply_tracking_related_changes(['track_mode' => 'default']);
        break;
    case 'visits':
        check(matomo_report('Live.getLastVisitsDetails')->getRowsCount(), 1);
        check(matomo_report('VisitsSummary.get')->getFirstRow()->getColumn('nb_actions'), 3);
        break;
    case 'pages':
        foreach (['day', 'month'] as $period) {
            $pages = matomo_report('Actions.getPageUrls', ['flat' => 1, 'period' => $period, 'filter_sort_column' => 'nb_hits']);
            check($pages->getColumn('nb_hits'), [2, 1]);
        }
        break;
    case 'all-reports':
        foreach (matomo_report('API.getReportMetadata') as $report) {
            matomo_report("$report[module].$report[action]", ['period' => 'week'] + ($report['parameters'] ?? []));
        }
        break;
    case 'segments':
        foreach (['pageUrl=@Aarhus;browserCode==FF' => 1, 'pageTitle==Oslo,visitCount>5' => 0] as $segment => $visits) {
            check(matomo_report('VisitsSummary.get', ['segment' => $segment])->getFirstRow()->getColumn('nb_visits'), $visits);
        }
        $transitions = matomo_report('Transitions.getTransitionsForPageTitle', ['pageTitle' => 'Aarhus']);
        check($transitions['pageMetrics']['pageviews'], 1);
        break;
    case 'erase':
        $visit = matomo_report('Live.getLastVisitsDetails')->getFirstRow()->getColumn('idVisit');
        check(matomo_report('PrivacyManager.deleteDataSubjects', ['visits' => [['idsite' => 1, 'idvisit' => $visit]]])['log_visit'], 1);
        Piwik\Access::doAsSuperUser(fn () => (new Piwik\Plugins\PrivacyManager\LogDataPurger(
            Piwik\Container\StaticContainer::get(Piwik\LogDeleter::class), new Piwik\DataAccess\RawLogDao()))->purgeData(0, true));
        break;
    default:
        throw new Exception("no step $step");
}
