//! Divides SQL of either dialect into words, strings and comments. It accepts any text, because a file is examined before
//! it is known which parts are meant to run.
//!
//! The lexers of the servers cannot take its place. They skip comments, which hold the markers, and neither takes both
//! `# --- !Downs` and `--MIGRATE:DOWN` for one. They would fail `test_an_unknown_undo_marker_stops_all_files`.

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Kind {
    Space,
    Comment,
    Text,
    Word,
    Sign,
}

pub(super) fn pieces(mut sql: &str, is_mysql: bool) -> impl Iterator<Item = (Kind, &str)> {
    std::iter::from_fn(move || {
        let (kind, length) = first_piece(sql, is_mysql)?;
        let (piece, rest) = sql.split_at(length);
        sql = rest;
        Some((kind, piece))
    })
}

/// Returns the words and signs of a text in lower case. Names lose their quotes, and a string becomes `'`.
pub fn tokens(sql: &str, is_mysql: bool) -> impl Iterator<Item = String> {
    pieces(sql, is_mysql).filter_map(|(kind, piece)| match kind {
        Kind::Space | Kind::Comment => None,
        Kind::Text => Some("'".to_owned()),
        Kind::Word | Kind::Sign => {
            Some(piece.replace(['"', '`', '\'', '[', ']'], "").to_lowercase())
        }
    })
}

/// Returns the first words of a statement in lower case, without comments, quotes and punctuation.
pub fn first_words(sql: &str) -> Vec<String> {
    let code = pieces(sql, true).filter(|(kind, _)| matches!(kind, Kind::Word | Kind::Text));
    let words = code.flat_map(|(_, piece)| piece.split(|it| !is_letter(it)));
    let words = words.filter(|it| !it.is_empty()).take(4);
    words.map(str::to_ascii_lowercase).collect()
}

/// Returns a statement on one line, without its comments.
pub fn on_one_line(sql: &str, is_mysql: bool) -> String {
    let code =
        pieces(sql, is_mysql).map(|(kind, piece)| if kind == Kind::Comment { " " } else { piece });
    Vec::from_iter(String::from_iter(code).split_whitespace()).join(" ")
}

fn first_piece(sql: &str, is_mysql: bool) -> Option<(Kind, usize)> {
    let run = |from: usize, fits: &dyn Fn(char) -> bool| {
        sql.len() - sql[from..].trim_start_matches(fits).len()
    };
    let through = |from: usize, end: &str| {
        sql[from..]
            .find(end)
            .map_or(sql.len(), |at| from + at + end.len())
    };
    let line = || run(0, &|it| it != '\n');
    Some(match sql.chars().next()? {
        '-' if sql.starts_with("--") => (Kind::Comment, line()),
        '#' => (Kind::Comment, line()),
        // MySQL runs the content of such a comment.
        '/' if is_mysql && sql.starts_with("/*!") => {
            (Kind::Space, run(3, &|it| it.is_ascii_digit()))
        }
        '/' if sql.starts_with("/*") => (Kind::Comment, through(2, "*/")),
        '\'' => (Kind::Text, quoted(sql, is_mysql)),
        '"' => (Kind::Word, quoted(sql, is_mysql)),
        '`' => (Kind::Word, quoted(sql, false)),
        '[' if !is_mysql => (Kind::Word, through(1, "]")),
        '@' if sql[1..].starts_with(['\'', '"', '`']) => (Kind::Word, 1 + quoted(&sql[1..], false)),
        '@' => (
            Kind::Word,
            run(0, &|it| is_letter(it) || "@.$".contains(it)),
        ),
        first if is_letter(first) => (Kind::Word, run(0, &is_letter)),
        first if first.is_whitespace() => (Kind::Space, run(0, &char::is_whitespace)),
        first => (Kind::Sign, first.len_utf8()),
    })
}

fn is_letter(it: char) -> bool {
    it.is_alphanumeric() || it == '_'
}

fn quoted(sql: &str, has_escapes: bool) -> usize {
    let (bytes, mut at) = (sql.as_bytes(), 1);
    while at < bytes.len() && bytes[at] != bytes[0] {
        at += 1 + usize::from(has_escapes && bytes[at] == b'\\');
    }
    bytes.len().min(at + 1)
}
