//! FORMAT: a number with the separators of a locale.

use super::convert::{integer, text};
use super::exact::Exact;
use super::{Function, Outcome, errors, function, unless_null, warnings};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[function("mysql_format", (2, 3), format)];

/// The decimal point, what separates groups, and the digits of each group but the last, which has three.
type Style = (char, &'static str, usize);

const ENGLISH: Style = ('.', ",", 3);
const STYLES: [(Style, &str); 8] = [
    (
        ENGLISH,
        "ar_AE ar_BH ar_DZ ar_EG ar_IN ar_IQ ar_JO ar_KW ar_LB ar_LY ar_MA ar_OM ar_QA ar_SD ar_SY ar_TN ar_YE \
         en_AU en_CA en_GB en_NZ en_PH en_US en_ZA en_ZW es_DO es_GT es_HN es_MX es_NI es_PA es_PE es_PR es_SV \
         es_US gu_IN he_IL hi_IN ja_JP ko_KR ms_MY th_TH ur_PK zh_CN zh_HK zh_TW",
    ),
    (('.', ",", 2), "en_IN ta_IN te_IN"),
    (('.', "", 3), "ar_SA sr_RS"),
    (('.', "'", 3), "de_CH"),
    ((',', "'", 3), "it_CH rm_CH"),
    (
        (',', ".", 3),
        "be_BY da_DK de_BE de_DE de_LU es_AR es_BO es_CL es_CO es_EC es_ES es_PY es_UY es_VE fo_FO hu_HU id_ID \
         is_IS lt_LT mn_MN nb_NO no_NO ro_RO ru_UA sq_AL tr_TR uk_UA vi_VN",
    ),
    (
        (',', "", 3),
        "ca_ES de_AT el_GR eu_ES fr_BE fr_CA fr_CH fr_FR fr_LU gl_ES hr_HR it_IT nl_BE nl_NL pl_PL pt_BR pt_PT sl_SI",
    ),
    (
        (',', " ", 3),
        "bg_BG cs_CZ es_CR et_EE fi_FI lv_LV mk_MK ru_RU sk_SK sv_FI sv_SE",
    ),
];

fn style(locale: &Value) -> Style {
    let name = text(locale).unwrap_or("NULL".into());
    let found = STYLES
        .iter()
        .find(|(_, all)| all.split(' ').any(|one| one.eq_ignore_ascii_case(&name)));
    if found.is_none() {
        warnings::note(errors::UNKNOWN_LOCALE, || {
            format!("Unknown locale: '{name:.64}'")
        });
    }
    found.map_or(ENGLISH, |(style, _)| *style)
}

fn format(args: &[Value]) -> Outcome {
    let (point, separator, group) = args.get(2).map_or(ENGLISH, style);
    unless_null(&args[..2], |args| {
        let digits = integer(&args[1]).unwrap_or(0).clamp(0, 30) as u32;
        let fixed = Exact::read(&text(&args[0]).unwrap_or_default())
            .rounded(digits)
            .print(digits);
        let (whole, fraction) = fixed.split_once('.').unwrap_or((&fixed, ""));
        let mut grouped = String::new();
        for (digit, behind) in whole.chars().zip((0..whole.len()).rev()) {
            grouped.push(digit);
            if digit != '-' && behind >= 3 && (behind - 3) % group == 0 {
                grouped.push_str(separator);
            }
        }
        grouped.extend((digits > 0).then_some(point));
        Ok(Value::Text(grouped + fraction))
    })
}
