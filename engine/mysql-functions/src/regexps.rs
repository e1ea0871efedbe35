//! `REGEXP` and its functions. Each takes the text, the pattern, whether case counts, and then MySQL's other arguments.

use std::borrow::Cow;
use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;

use regex::{Regex, RegexBuilder};

use super::binary::{has_blob, on_strings};
use super::convert::{integer, text};
use super::matching::counted_from_one;
use super::regexp_syntax::{LINE_END, Options, respelled};
use super::{Function, Outcome, TEXT_MAX, errors, function, too_large};
use crate::value::Value;

/// Memory that a pattern may take, as text and when it is compiled.
const PATTERN_BYTES_MAX: usize = 1 << 20;
/// The same with the classes of Unicode, of which each repetition takes some 50 KiB.
const UNICODE_PATTERN_BYTES_MAX: usize = 16 << 20;
/// The compiled patterns that a thread keeps.
const REMEMBERED_MAX: usize = 4;

pub(super) const FUNCTIONS: &[Function] = &[
    function("mysql_regexp", (3, 3), |a| search(a, 3, is_match)),
    // …, flags
    function("mysql_regexp_like", (4, 4), |a| search(a, 3, is_match)),
    // …, position, occurrence, flags
    function("mysql_regexp_substr", (3, 6), |a| {
        check_start(a.get(3))?;
        search(a, 5, substring)
    }),
    // …, position, occurrence, 1 for the end, flags
    function("mysql_regexp_instr", (3, 7), |a| search(a, 6, position)),
    // …, replacement, position, occurrence, flags
    function("mysql_regexp_replace", (4, 7), |a| {
        check_start(a.get(4))?;
        search(a, 6, replace)
    }),
];

thread_local! {
    static COMPILED: RefCell<Vec<(String, Options, Rc<Regex>)>> = const { RefCell::new(Vec::new()) };
}

struct Search<'a> {
    regex: Rc<Regex>,
    options: Options,
    text: Cow<'a, str>,
    args: &'a [Value],
}

fn search(args: &[Value], flags_at: usize, run: fn(&Search<'_>) -> Outcome) -> Outcome {
    let is_binary = has_blob(args);
    // A bad pattern or flag is an error whatever the text is.
    if let (Value::Null, Value::Text(pattern)) = (&args[0], &args[1]) {
        compiled(pattern, Options::default())?;
        if args
            .get(flags_at)
            .and_then(text)
            .is_some_and(|flags| flags.contains(|flag| !"cimnu".contains(flag)))
        {
            return Err(wrong_arguments());
        }
    }
    on_strings(args, |args| {
        let [given, pattern] = [0, 1].map(|at| text(&args[at]).unwrap_or_default());
        let mut options = Options {
            counts_case: integer(&args[2]) == Some(1),
            is_binary,
            is_unicode: !is_binary && !given.is_ascii(),
            ends_line: given.ends_with('\n') && pattern.contains('$'),
            ..Options::default()
        };
        for flag in args
            .get(flags_at)
            .and_then(text)
            .unwrap_or_default()
            .chars()
        {
            match flag {
                'c' | 'i' => options.counts_case = flag == 'c',
                'm' => options.is_multiline = true,
                'n' => options.dot_is_any = true,
                // Only a line feed ends a line anyway.
                'u' => {}
                _ => return Err(wrong_arguments()),
            }
        }
        run(&Search {
            regex: compiled(&pattern, options)?,
            options,
            text: given,
            args,
        })
    })
}

fn compiled(pattern: &str, options: Options) -> Result<Rc<Regex>, String> {
    let illegal =
        || errors::REGEXP_ILLEGAL_ARGUMENT.text("Illegal argument to a regular expression.");
    if pattern.len() > PATTERN_BYTES_MAX {
        return Err(illegal());
    }
    COMPILED.with_borrow_mut(|all| {
        if let Some((.., regex)) = all
            .iter()
            .find(|known| known.0 == pattern && known.1 == options)
        {
            return Ok(regex.clone());
        }
        let built = RegexBuilder::new(&respelled(pattern, options)?)
            .case_insensitive(!options.counts_case)
            .multi_line(options.is_multiline)
            .dot_matches_new_line(options.dot_is_any)
            .size_limit(if options.is_unicode {
                UNICODE_PATTERN_BYTES_MAX
            } else {
                PATTERN_BYTES_MAX
            })
            .build();
        let regex = Rc::new(built.map_err(|_| illegal())?);
        all.insert(0, (pattern.to_owned(), options, regex.clone()));
        all.truncate(REMEMBERED_MAX);
        Ok(regex)
    })
}

fn check_start(position: Option<&Value>) -> Result<(), String> {
    match position {
        Some(Value::Integer(..1)) => Err(out_of_bounds()),
        _ => Ok(()),
    }
}

fn wrong_arguments() -> String {
    errors::WRONG_ARGUMENTS.text("Incorrect arguments to a regular expression function")
}

fn out_of_bounds() -> String {
    errors::REGEXP_INDEX_OUT_OF_BOUNDS.text("Index out of bounds in regular expression search.")
}

impl Search<'_> {
    fn number(&self, at: usize) -> Option<i64> {
        self.args.get(at).and_then(integer)
    }

    /// The offset of the character that this argument names.
    fn start(&self, at: usize) -> Result<usize, String> {
        let skipped = usize::try_from(self.number(at).unwrap_or(1).saturating_sub(1));
        let mut starts = self
            .text
            .char_indices()
            .map(|(at, _)| at)
            .chain([self.text.len()]);
        skipped
            .ok()
            .and_then(|skipped| starts.nth(skipped))
            .ok_or_else(out_of_bounds)
    }

    /// How many matches come before the one that this argument names.
    fn skipped(&self, at: usize) -> usize {
        self.number(at).unwrap_or(1).max(1) as usize - 1
    }

    /// The groups of each match. Unlike in the crate's iterators, an empty match can follow another one directly.
    fn matches(&self, text: &str, mut from: usize) -> impl Iterator<Item = Vec<Range<usize>>> {
        let is_ours = Vec::from_iter(
            self.regex
                .capture_names()
                .map(|name| name.is_some_and(|name| name.starts_with(LINE_END))),
        );
        std::iter::from_fn(move || {
            text.get(from..)?;
            let found = self.regex.captures_at(text, from)?;
            let all = || found.iter().zip(&is_ours);
            let end = all()
                .find_map(|(group, is_ours)| group.filter(|_| *is_ours))
                .map_or(text.len(), |feed| feed.start());
            let groups = all().filter(|(_, is_ours)| !**is_ours);
            let groups =
                Vec::from_iter(groups.map(|(group, _)| {
                    group.map_or(0..0, |it| it.start().min(end)..it.end().min(end))
                }));
            from = groups[0].end;
            if groups[0].is_empty() {
                from += text[from..].chars().next().map_or(1, char::len_utf8);
            }
            Some(groups)
        })
    }
}

fn is_match(search: &Search<'_>) -> Outcome {
    Ok(Value::Integer(search.regex.is_match(&search.text).into()))
}

fn substring(search: &Search<'_>) -> Outcome {
    let found = search
        .matches(&search.text, search.start(3)?)
        .nth(search.skipped(4));
    Ok(match found {
        Some(groups) => search.text[groups[0].clone()].into(),
        // MySQL refuses bytes beside text, so this is MariaDB's answer.
        None if search.options.is_binary => "".into(),
        None => Value::Null,
    })
}

/// Here alone, `^` matches where the search starts.
fn position(search: &Search<'_>) -> Outcome {
    let is_empty = search.text.is_empty();
    let start = if is_empty { 0 } else { search.start(3)? };
    if start > 0 && start == search.text.len() {
        return Err(out_of_bounds());
    }
    let found = search
        .matches(&search.text[start..], 0)
        .nth(search.skipped(4));
    let offset = match search.number(5) {
        None | Some(0) => found.map(|groups| groups[0].start),
        Some(1) => found.map(|groups| groups[0].end),
        Some(_) => return Err(wrong_arguments()),
    };
    if is_empty && offset.is_some() {
        return Ok(Value::Integer(search.number(3).unwrap_or(1)));
    }
    Ok(counted_from_one(
        offset.map(|at| search.text[..start + at].chars().count()),
    ))
}

fn replace(search: &Search<'_>) -> Outcome {
    let (given, with) = (&*search.text, text(&search.args[3]).unwrap_or_default());
    let count = match search.number(5) {
        _ if given.is_empty() => 0,
        None | Some(0) => usize::MAX,
        Some(_) => 1,
    };
    let (mut made, mut copied, mut read) = (String::new(), 0, 0);
    for groups in search
        .matches(given, search.start(4)?)
        .skip(search.skipped(5))
        .take(count)
    {
        made += &given[copied..groups[0].start];
        copied = groups[0].end;
        read += with.len();
        // `$1` is a group, and `\$` a dollar.
        let mut letters = with.chars().peekable();
        while let Some(letter) = letters.next() {
            let digit = |letter: Option<&char>| Some(letter?.to_digit(10)? as usize);
            match (letter, digit(letters.peek())) {
                ('$', Some(first)) if first >= groups.len() => return Err(out_of_bounds()),
                ('$', Some(_)) => {
                    let mut group = 0;
                    while let Some(next) =
                        digit(letters.peek()).filter(|next| group * 10 + next < groups.len())
                    {
                        group = group * 10 + next;
                        letters.next();
                    }
                    made += &given[groups[group].clone()];
                }
                ('\\', _) => made.extend(letters.next()),
                _ => made.push(letter),
            }
            if made.len().max(read) > TEXT_MAX {
                return Err(too_large());
            }
        }
    }
    Ok(Value::Text(made + &given[copied..]))
}

#[cfg(test)]
mod tests {
    use crate::call;
    use crate::value::Value;

    #[test]
    fn a_regular_expression_ignores_case_unless_told() {
        let is = |text: &str, pattern: &str, case: i64| {
            call("mysql_regexp", &[text.into(), pattern.into(), case.into()])
        };
        assert_eq!(is("Hello", "^h.*O$", 0), Value::Integer(1));
        assert_eq!(is("Hello", "^h", 1), Value::Integer(0));
        let replaced = call(
            "mysql_regexp_replace",
            &["ab".into(), "(a)".into(), 0.into(), r"$1c\$1".into()],
        );
        assert_eq!(replaced, Value::from("ac$1b"));
        assert_eq!(is("a word b", "[[:<:]]word[[:>:]]", 0), Value::Integer(1));
    }
}
