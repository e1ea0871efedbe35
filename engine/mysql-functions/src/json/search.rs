//! JSON_SEARCH: the paths of the strings that are LIKE a pattern.

use std::collections::HashSet;
use std::ptr::from_ref;

use super::{Json, quote};
use crate::convert::text;
use crate::json_functions::{document, path, printed, wants_all};
use crate::value::Value;
use crate::{Function, Outcome, TEXT_MAX, errors, too_large};

struct Search {
    like: &'static Function,
    /// The arguments of `like`.
    compared: Vec<Value>,
    wants_all: bool,
    /// The values that the current path leads to.
    roots: HashSet<*const Json>,
    seen: HashSet<*const Json>,
    /// The path of the value that is being visited.
    place: String,
    found: Vec<Json>,
    found_bytes: usize,
}

/// `mysql_json_search(collation, document, one_or_all, pattern[, escape[, path…]])`
pub(crate) fn search(args: &[Value]) -> Outcome {
    let escape = args.get(4).and_then(text).unwrap_or("\\".into());
    if escape.chars().nth(1).is_some() {
        return Err(errors::WRONG_ARGUMENTS.text("Incorrect arguments to ESCAPE"));
    }
    let whole = [Value::from("$")];
    let paths = if args.len() > 5 { &args[5..] } else { &whole };
    if args[1..3].contains(&Value::Null) {
        return Ok(Value::Null);
    }
    let json = document(&args[1])?;
    let mut compared = vec![Value::Null, args[3].clone(), escape.as_ref().into()];
    compared.extend(args[0].as_text().map(Value::from));
    let mut search = Search {
        like: crate::named("mysql_like")?,
        compared,
        wants_all: wants_all(&args[2])?,
        roots: HashSet::new(),
        seen: HashSet::new(),
        place: "$".into(),
        found: Vec::new(),
        found_bytes: 0,
    };
    for legs in paths {
        if *legs == Value::Null {
            return Ok(Value::Null);
        }
        search.roots = json
            .along(&path(legs)?, false)
            .into_iter()
            .map(from_ref)
            .collect();
        search.visit(&json, false)?;
    }
    match &search.found[..] {
        [] => Ok(Value::Null),
        [only] => printed(only),
        _ => printed(&Json::Array(search.found)),
    }
}

impl Search {
    fn visit(&mut self, json: &Json, is_inside: bool) -> Result<(), String> {
        if !self.wants_all && !self.found.is_empty() {
            return Ok(());
        }
        let is_inside = is_inside || self.roots.contains(&from_ref(json));
        if let (Json::Text(text), true) = (json, is_inside) {
            self.compared[0] = text.as_str().into();
            if self.like.call(&self.compared)? == Value::Integer(1)
                && self.seen.insert(from_ref(json))
            {
                self.found_bytes += self.place.len();
                self.found.push(Json::Text(self.place.clone()));
            }
        }
        if self.found_bytes > TEXT_MAX {
            return Err(too_large());
        }
        let length = self.place.len();
        for (at, child) in json.children().enumerate() {
            match json.pairs().get(at) {
                Some((key, _)) if is_identifier(key) => self.place.extend([".", key]),
                Some((key, _)) => {
                    self.place.push('.');
                    quote(key, &mut self.place);
                }
                None => self.place += &format!("[{at}]"),
            }
            self.visit(child, is_inside)?;
            self.place.truncate(length);
        }
        Ok(())
    }
}

fn is_identifier(key: &str) -> bool {
    key.starts_with(|c: char| !c.is_numeric())
        && key
            .chars()
            .all(|c| c.is_alphanumeric() || matches!(c, '_' | '$'))
}
