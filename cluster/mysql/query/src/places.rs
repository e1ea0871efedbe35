//! The places of parameters in a finished text.
//!
//! A value is bound when it is met, and again when it turns out that it has to be converted. Only what the
//! text still names is kept, so that a large one is not sent twice.

use tidegate_mysql_schema::types::Parameter;

/// The text with its parameters numbered from one in their order, and those that it names.
pub fn compact(sql: &str, all: Vec<Parameter>) -> (String, Vec<Parameter>) {
    let mut text = String::with_capacity(sql.len());
    let mut places: Vec<usize> = Vec::new();
    // By the old number, counted from one.
    let mut new: Vec<Option<usize>> = vec![None; all.len() + 1];
    let mut rest = sql;
    let mut quote: Option<char> = None;
    while let Some(letter) = rest.chars().next() {
        rest = &rest[letter.len_utf8()..];
        match quote {
            Some(open) if letter == open => quote = None,
            Some(_) => {}
            None if letter == '\'' || letter == '"' => quote = Some(letter),
            None if letter == '?' => {
                let digits = rest.bytes().take_while(u8::is_ascii_digit).count();
                let old = rest[..digits].parse::<usize>().unwrap_or(0);
                rest = &rest[digits..];
                let at = match new.get(old).copied().flatten() {
                    Some(at) => at,
                    None => {
                        places.push(old);
                        if let Some(new) = new.get_mut(old) {
                            *new = Some(places.len());
                        }
                        places.len()
                    }
                };
                text.push_str(&format!("?{at}"));
                continue;
            }
            None => {}
        }
        text.push(letter);
    }
    let mut all: Vec<Option<Parameter>> = all.into_iter().map(Some).collect();
    let mut take = |place: &usize| all.get_mut(place.checked_sub(1)?)?.take();
    let kept = places.iter().filter_map(&mut take).collect();
    (text, kept)
}

/// The same, but the parameter at this place becomes the first.
pub fn compact_with_first(sql: &str, all: Vec<Parameter>, at: usize) -> (String, Vec<Parameter>) {
    let (mut text, kept) = compact(&format!("?{} {sql}", at + 1), all);
    (text.split_off("?1 ".len()), kept)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_the_text_names_is_bound() {
        let all = vec![
            Parameter::Given(0),
            Parameter::Number(0),
            Parameter::Given(1),
        ];
        let (text, kept) = compact("a = ?3 AND b = '?1' AND \"?1\" = ?2 OR ?3", all);
        assert_eq!(text, "a = ?1 AND b = '?1' AND \"?1\" = ?2 OR ?1");
        assert_eq!(kept, [Parameter::Given(1), Parameter::Number(0)]);
    }
}
