//! Which functions a statement may call.
//!
//! A SELECT can write: `setval` and `nextval` change the engine's sequence tables even on a
//! connection that is read-only, leave nothing in the log and take the lock. So functions
//! are allowed by name, and what the lists do not hold is unknown. Functions that give
//! another value at each call (`random()`, `datetime('now')`) are fine: replicas receive the
//! rows that came of it, never the statement.

use std::collections::HashMap;
use std::sync::LazyLock;

use crate::names;

/// What the gate says to a function.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FunctionRule {
    /// Runs as it is.
    Allowed,
    /// Answers for the session that asks: replaced by a literal before it runs.
    SessionValue(SessionFunction),
    /// Belongs to arrays and custom types.
    CustomType,
    /// Known to the engine and refused.
    Refused,
    /// Known to nobody.
    Unknown,
}

/// The three functions whose answers belong to a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SessionFunction {
    /// `last_insert_rowid()`
    LastInsertRowid,
    /// `changes()`
    Changes,
    /// `total_changes()`
    TotalChanges,
}

/// Looks a function up. Names compare without regard to case.
pub(super) fn function_rule(name: &str) -> FunctionRule {
    if names::is_internal(name) {
        return FunctionRule::Refused;
    }
    let name = name.to_ascii_lowercase();
    RULES
        .get(name.as_str())
        .copied()
        .unwrap_or(FunctionRule::Unknown)
}

/// True for functions that make one value of a group's rows; `max` and `min` do so when they have one
/// argument.
pub(super) fn is_aggregate(name: &str) -> bool {
    let groups = "json_group_array json_group_object jsonb_group_array jsonb_group_object \
        mysql_double_avg mysql_double_sum mysql_sum";
    words(AGGREGATE)
        .chain(words(groups))
        .any(|known| known.eq_ignore_ascii_case(name))
}

/// True for the functions that exist only with OVER.
pub(super) fn needs_window(name: &str) -> bool {
    words(WINDOW).any(|known| known.eq_ignore_ascii_case(name))
}

/// Looks a table-valued function up.
pub(super) fn is_table_function_allowed(name: &str) -> bool {
    TABLE_FUNCTIONS
        .split_ascii_whitespace()
        .any(|allowed| allowed.eq_ignore_ascii_case(name))
}

/// The allowed functions by group, for the documentation.
pub(super) const ALLOWED: [(&str, &str); 9] = [
    ("Core", CORE),
    ("Aggregates", AGGREGATE),
    ("Window functions", WINDOW),
    ("Date and time", DATE),
    ("JSON", JSON),
    ("Mathematics", MATH),
    ("The engine's own", EXTENSION),
    ("Compile options, and not in the schema", COMPILE_OPTIONS),
    ("For MySQL clients, and not in the schema", MYSQL),
];

static RULES: LazyLock<HashMap<&'static str, FunctionRule>> = LazyLock::new(|| {
    let mut rules = HashMap::new();
    for (_, group) in ALLOWED {
        rules.extend(words(group).map(|name| (name, FunctionRule::Allowed)));
    }
    rules.extend(words(CUSTOM_TYPE).map(|name| (name, FunctionRule::CustomType)));
    rules.extend(words(REFUSED).map(|name| (name, FunctionRule::Refused)));
    let session = [
        ("last_insert_rowid", SessionFunction::LastInsertRowid),
        ("changes", SessionFunction::Changes),
        ("total_changes", SessionFunction::TotalChanges),
    ];
    rules.extend(session.map(|(name, which)| (name, FunctionRule::SessionValue(which))));
    rules
});

fn words(list: &'static str) -> impl Iterator<Item = &'static str> {
    list.split_ascii_whitespace()
}

const CORE: &str = "\
    abs btrim char char_length character_length chr coalesce concat concat_ws format \
    get_byte glob hex if ifnull iif instr length like likelihood likely lower lpad ltrim max \
    min nullif octet_length printf quote random randomblob repeat replace reverse round rpad \
    rtrim set_byte sign soundex sqlite_source_id sqlite_version string_reverse strpos substr \
    substring subtype trim turso_version typeof unhex unicode unistr unistr_quote unlikely \
    upper zeroblob";

const AGGREGATE: &str = "\
    avg count group_concat median mode percentile percentile_cont percentile_disc stddev \
    string_agg sum total";

const WINDOW: &str = "\
    cume_dist dense_rank first_value lag last_value lead nth_value ntile percent_rank rank \
    row_number";

const DATE: &str = "\
    date datetime julianday strftime time timediff unixepoch";

const JSON: &str = "\
    json json_array json_array_length json_error_position json_extract json_group_array \
    json_group_object json_insert json_object json_patch json_pretty json_quote json_remove \
    json_replace json_set json_type json_valid jsonb jsonb_array jsonb_extract \
    jsonb_group_array jsonb_group_object jsonb_insert jsonb_object jsonb_patch jsonb_remove \
    jsonb_replace jsonb_set";

const MATH: &str = "\
    acos acosh asin asinh atan atan2 atanh ceil ceiling cos cosh degrees exp floor gcd lcm \
    ln log log10 log2 mod pi pow power radians sin sinh sqrt tan tanh trunc";

/// What the engine brings beyond SQLite: UUIDs, its own dates, REGEXP, vectors.
const EXTENSION: &str = "\
    date_minus date_plus dur_h dur_m dur_ms dur_ns dur_s dur_us gen_random_uuid make_date make_timestamp regexp \
    time_add time_add_date time_after time_before time_compare time_date time_equal \
    time_fmt_date time_fmt_datetime time_fmt_iso time_fmt_time time_get time_get_day \
    time_get_hour time_get_isoweek time_get_isoyear time_get_minute time_get_month \
    time_get_nano time_get_second time_get_weekday time_get_year time_get_yearday time_micro \
    time_milli time_nano time_now time_parse time_round time_since time_sub time_to_micro \
    time_to_milli time_to_nano time_to_unix time_trunc time_unix time_until to_timestamp \
    uuid4 uuid4_str uuid7 uuid7_str uuid7_timestamp_ms uuid_blob uuid_str vector vector1bit \
    vector32 vector32_sparse vector64 vector8 vector_concat vector_distance_cos \
    vector_distance_dot vector_distance_jaccard vector_distance_l2 vector_extract \
    vector_slice";

const COMPILE_OPTIONS: &str = "sqlite_compileoption_get sqlite_compileoption_used";

/// Ours, for what statements of MySQL clients become. A schema with one could only be read by us.
const MYSQL: &str = "\
    mysql_add mysql_add_to_date mysql_addtime mysql_aes_decrypt mysql_aes_encrypt mysql_as_number \
    mysql_as_year mysql_ascii mysql_assign mysql_bin_to_uuid mysql_bit_count mysql_bits mysql_broken \
    mysql_byte_bits mysql_cast_length mysql_char mysql_compress mysql_concat_ws mysql_conv mysql_convert_tz \
    mysql_cot mysql_crc32 mysql_cut mysql_date mysql_date_format mysql_datediff mysql_day \
    mysql_dayname mysql_dayofweek mysql_dayofyear mysql_decimal mysql_decimal_cast \
    mysql_decimal_minus mysql_decimal_number mysql_decimal_plus mysql_decimal_sum \
    mysql_decimal_times mysql_decimal_word mysql_decimal_words mysql_diff mysql_differs \
    mysql_divisor mysql_double_avg mysql_double_sum \
    mysql_elt mysql_embeds_ipv4 mysql_exact mysql_exact_rules mysql_expansion mysql_expansion_rank \
    mysql_expansion_words mysql_expect \
    mysql_expect_ascii mysql_expect_number mysql_expect_row mysql_expect_signed \
    mysql_expect_time mysql_expect_unsigned mysql_expect_whole mysql_expect_zero \
    mysql_export_set mysql_extract mysql_extreme mysql_extreme_text mysql_field mysql_find_in_set \
    mysql_finite mysql_fit mysql_fixed mysql_forbid mysql_format mysql_from_base64 \
    mysql_from_charset mysql_from_days mysql_from_latin1 mysql_from_unix mysql_from_utc \
    mysql_get_format mysql_hex mysql_hold mysql_hour mysql_in_charset mysql_in_zone mysql_index \
    mysql_inet6_aton mysql_inet6_ntoa mysql_inet_aton mysql_inet_ntoa mysql_insert mysql_interval \
    mysql_is_uuid mysql_joined mysql_json mysql_json_append mysql_json_array mysql_json_array_insert \
    mysql_json_container mysql_json_contains mysql_json_contains_path mysql_json_depth mysql_json_extract mysql_json_key \
    mysql_json_keys mysql_json_length mysql_json_member mysql_json_merge mysql_json_merge_patch \
    mysql_json_number mysql_json_object mysql_json_overlaps mysql_json_pretty mysql_json_quote \
    mysql_json_remove mysql_json_search mysql_json_set mysql_json_table mysql_json_time mysql_json_type mysql_json_unquote \
    mysql_json_valid mysql_json_value mysql_key mysql_key_nullif mysql_keyed mysql_last_day \
    mysql_like mysql_list_position mysql_locate mysql_log mysql_log10 mysql_log2 mysql_lower \
    mysql_make_set mysql_makedate mysql_maketime mysql_mark mysql_match mysql_match_any mysql_match_counts \
    mysql_match_query mysql_match_rank mysql_match_words mysql_md5 mysql_member mysql_member_bound mysql_microsecond \
    mysql_minute mysql_moment mysql_month mysql_monthname mysql_note mysql_noted mysql_number \
    mysql_octets mysql_only_ascii mysql_ord mysql_order_ceiling mysql_order_expect mysql_order_floor \
    mysql_order_key mysql_order_keyed mysql_other_client mysql_other_writer mysql_packed mysql_pad mysql_period_add mysql_period_diff \
    mysql_position mysql_pow mysql_quarter mysql_quote mysql_rand mysql_random_bytes mysql_regexp \
    mysql_regexp_instr mysql_regexp_like mysql_regexp_replace mysql_regexp_substr mysql_release mysql_repeat \
    mysql_replace mysql_reverse mysql_right mysql_round mysql_row mysql_sec_to_time mysql_second \
    mysql_seconds mysql_settle mysql_sha1 mysql_sha2 mysql_short_double mysql_signed mysql_soundex \
    mysql_stored mysql_stored_single mysql_str_to_date mysql_strcmp mysql_substring \
    mysql_substring_index mysql_subtime mysql_sum mysql_text mysql_time mysql_time_digits mysql_time_format \
    mysql_time_to_sec mysql_timediff mysql_to_base64 mysql_to_charset mysql_to_days mysql_to_latin1 \
    mysql_to_seconds mysql_to_utc mysql_trim mysql_truncate mysql_try mysql_uncompress \
    mysql_uncompressed_length mysql_unhex mysql_unix mysql_unkeyed mysql_unsigned mysql_upper \
    mysql_uuid_short mysql_uuid_to_bin mysql_variable mysql_variable_digits mysql_variables mysql_variance mysql_warn \
    mysql_week mysql_weekday mysql_wide mysql_wide_bound mysql_wide_cast mysql_wide_integer \
    mysql_wide_text mysql_window_hash mysql_window_sum mysql_window_term \
    mysql_with_time mysql_xor mysql_year mysql_yearweek";

/// True for functions that must not be stored in a view, a trigger, an index or a default.
pub(super) fn is_kept_out_of_schemas(name: &str) -> bool {
    name.get(..6)
        .is_some_and(|head| head.eq_ignore_ascii_case("mysql_"))
        || words(COMPILE_OPTIONS).any(|known| names::same(known, name))
}

/// Allowed in FROM. The PRAGMAs among them only read, and what they say of internal objects
/// is filtered or refused where they are called.
pub(super) const TABLE_FUNCTIONS: &str = "\
    json_each json_tree generate_series pragma_table_info pragma_table_xinfo \
    pragma_table_list pragma_index_list pragma_index_info pragma_index_xinfo \
    pragma_foreign_key_list pragma_function_list pragma_user_version pragma_application_id \
    pragma_schema_version pragma_page_count pragma_page_size pragma_freelist_count \
    pragma_encoding pragma_integrity_check pragma_quick_check";

/// Functions behind the engine's experimental types.
const CUSTOM_TYPE: &str = "\
    array array_agg array_append array_cat array_contains array_contains_all array_element \
    array_length array_overlap array_overlaps array_position array_prepend array_remove \
    array_set_element array_slice array_to_string array_upper boolean_to_int int_to_boolean numeric_add numeric_decode numeric_div \
    numeric_encode numeric_eq numeric_lt numeric_mul numeric_sub string_to_array \
    struct_extract struct_pack test_uint_add test_uint_decode test_uint_div test_uint_encode \
    test_uint_eq test_uint_lt test_uint_mul test_uint_sub union_extract union_tag \
    union_value validate_ipaddr";

/// Known to the engine, and not for clients.
const REFUSED: &str = "\
    bin_record_json_object conn_txn_id currval fts_highlight fts_match fts_score \
    is_autocommit load_extension nextval sequence_watermark_experimental setval \
    table_columns_json_array test_nondet_counter";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_list_names_every_function_for_mysql_clients() {
        let mut known: Vec<&str> = tidegate_mysql_functions::all().map(|f| f.name).collect();
        known.push(tidegate_mysql_functions::Sum::NAME);
        known.extend(tidegate_mysql_functions::DoubleSum::NAMES);
        known.sort_unstable();
        assert_eq!(words(MYSQL).collect::<Vec<_>>(), known);
    }
}
