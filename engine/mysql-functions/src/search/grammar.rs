//! Reads the text of a search as InnoDB does.

use crate::words::{Folding, Word};

/// Brackets can stand within each other to this depth.
const DEPTH_MAX: usize = 30;

/// These characters end a term of a search with operators.
const DELIMITERS: &str = "\" \n*()+-<>~@%";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sign {
    May,
    /// `>` finds a row, and adds 1 to its relevance.
    Raises,
    /// `<` finds a row, and takes 1 from its relevance.
    Lowers,
    /// `~` takes 1 from the relevance of a row that an earlier term has found.
    Negates,
    Must,
    MustNot,
}

impl Sign {
    fn of(operator: char) -> Option<Self> {
        Some(match operator {
            '>' => Self::Raises,
            '<' => Self::Lowers,
            '~' => Self::Negates,
            '+' => Self::Must,
            '-' => Self::MustNot,
            _ => return None,
        })
    }

    /// Returns true if the term finds rows whatever the terms before it have found.
    pub(super) fn adds_rows(self) -> bool {
        matches!(self, Self::May | Self::Raises | Self::Lowers)
    }

    /// Returns the pass over the terms in which InnoDB applies this sign. A term of several words has the first.
    fn pass(self) -> u8 {
        match self {
            Self::Must => 1,
            Self::MustNot => 2,
            _ => 0,
        }
    }
}

#[derive(Debug)]
pub(super) enum Wanted {
    Word(Word<'static>),
    Beginning(Word<'static>),
    Phrase(Vec<Word<'static>>),
    /// These words stand, in any order, within so many words.
    Near(Vec<Word<'static>>, usize),
    Group(Vec<Term>),
}

pub(super) type Term = (Sign, Wanted);

fn words(text: &str, folding: Folding) -> impl Iterator<Item = Word<'static>> {
    folding.words(text).map(Word::into_owned)
}

/// InnoDB begins a phrase at its first word that the index can have.
fn phrase(text: &str, folding: Folding) -> Wanted {
    Wanted::Phrase(
        words(text, folding)
            .skip_while(|it| !it.is_known())
            .collect(),
    )
}

/// Splits the text behind a quote at the quote that closes it on the same line.
fn quoted(behind: &str) -> Option<(&str, &str)> {
    behind
        .split_once('"')
        .filter(|(inner, _)| !inner.contains('\n'))
}

/// Reads a search in natural language, which asks for any of its words and phrases.
pub(super) fn plain(wanted: &str, folding: Folding) -> Vec<Term> {
    let (mut terms, mut rest) = (Vec::new(), wanted);
    while !rest.is_empty() {
        let (before, behind) = rest.split_once('"').unwrap_or((rest, ""));
        terms.extend(words(before, folding).map(|word| (Sign::May, Wanted::Word(word))));
        rest = quoted(behind).map_or(behind, |(inner, after)| {
            terms.push((Sign::May, phrase(inner, folding)));
            after
        });
    }
    terms
}

#[derive(Clone, Copy, PartialEq)]
enum Token<'t> {
    Operator(char),
    Term(&'t str),
    Quoted(&'t str),
}

type Tokens<'t> = std::iter::Peekable<std::vec::IntoIter<Token<'t>>>;

fn tokens(mut rest: &str) -> Tokens<'_> {
    let mut all = Vec::new();
    while let Some(first) = rest.chars().next() {
        let behind = &rest[first.len_utf8()..];
        let (token, after) = match first {
            '"' if let Some((inner, after)) = quoted(behind) => (Some(Token::Quoted(inner)), after),
            '"' | ' ' | '\t' | '\n' | '%' => (None, behind),
            _ if DELIMITERS.contains(first) => (Some(Token::Operator(first)), behind),
            _ => {
                let (term, after) =
                    rest.split_at(rest.find(|c| DELIMITERS.contains(c)).unwrap_or(rest.len()));
                (Some(Token::Term(term)), after)
            }
        };
        all.extend(token);
        rest = after;
    }
    all.into_iter().peekable()
}

/// Spells a boolean search of MyISAM as one of InnoDB. MyISAM has no syntax errors, and takes a sign for one only
/// at the beginning of a term: `north-east` asks for either word.
pub fn from_myisam(wanted: &str) -> String {
    let is_letter = |c: char| c.is_alphanumeric() || c == '_';
    let (mut made, mut rest, mut depth) = (String::new(), wanted, 0);
    let mut begins_term = true;
    while let Some(first) = rest.chars().next() {
        rest = &rest[first.len_utf8()..];
        let is_sign = Sign::of(first).is_some();
        let has_operand = rest.starts_with(|c| is_letter(c) || c == '"' || c == '(');
        match first {
            '"' => {
                let (inner, after) = rest.split_once('"').unwrap_or((rest, ""));
                made += &format!("\"{}\"", inner.replace('\n', " "));
                rest = after;
            }
            '(' => {
                depth += 1;
                made.push(first);
            }
            ')' if depth > 0 => {
                depth -= 1;
                made.push(first);
            }
            '*' if made.ends_with(is_letter) => made += "* ",
            _ if is_letter(first) || (is_sign && begins_term && has_operand) => made.push(first),
            _ => made.push(' '),
        }
        begins_term = matches!(first, ' ' | '(') || (is_sign && begins_term);
    }
    made + &")".repeat(depth)
}

/// Reads a search in boolean mode. Returns `None` for a syntax error.
pub(super) fn with_operators(wanted: &str, folding: Folding) -> Option<Vec<Term>> {
    let mut tokens = tokens(wanted);
    let terms = group(&mut tokens, 0, folding)?;
    tokens.next().is_none().then_some(terms)
}

/// Reads up to the end, or to the bracket that closes this group.
fn group(tokens: &mut Tokens<'_>, depth: usize, folding: Folding) -> Option<Vec<Term>> {
    let mut terms = Vec::new();
    while let Some(first) = tokens.next_if(|it| *it != Token::Operator(')')) {
        let (sign, first) = match first {
            Token::Operator(operator) if let Some(sign) = Sign::of(operator) => {
                (sign, tokens.next()?)
            }
            _ => (Sign::May, first),
        };
        let wanted = operand(first, tokens, depth, folding)?;
        let pass = if wanted.len() > 1 { 0 } else { sign.pass() };
        terms.extend(wanted.into_iter().map(|it| (pass, (sign, it))));
    }
    // InnoDB applies the terms in the order of their signs, but finishes all that stand before a bracket first.
    for part in terms.chunk_by_mut(|_, next| !matches!(next.1.1, Wanted::Group(_))) {
        part.sort_by_key(|(pass, _)| *pass);
    }
    Some(terms.into_iter().map(|(_, term)| term).collect())
}

/// Reads what a sign applies to. That is several words for a term such as `example.org`.
fn operand<'t>(
    mut first: Token<'t>,
    tokens: &mut Tokens<'t>,
    depth: usize,
    folding: Folding,
) -> Option<Vec<Wanted>> {
    let has_star = first == Token::Operator('*');
    while first == Token::Operator('*') {
        first = tokens.next()?;
    }
    let wanted = match first {
        Token::Term(term) => {
            let is_kept = |(at, word): &(usize, Word<'_>)| *at == 0 || word.has_known_length();
            let mut kept = Vec::from_iter(
                words(term, folding)
                    .enumerate()
                    .filter(is_kept)
                    .map(|it| it.1),
            );
            let beginning = tokens
                .next_if_eq(&Token::Operator('*'))
                .and_then(|_| kept.pop());
            return Some(
                kept.into_iter()
                    .map(Wanted::Word)
                    .chain(beginning.map(Wanted::Beginning))
                    .collect(),
            );
        }
        _ if has_star => return None,
        Token::Quoted(inner) if tokens.next_if_eq(&Token::Operator('@')).is_some() => {
            let Token::Term(number) = tokens.next()? else {
                return None;
            };
            match number.parse().ok()? {
                0 => phrase(inner, folding),
                span => Wanted::Near(words(inner, folding).filter(Word::is_known).collect(), span),
            }
        }
        Token::Quoted("") => return Some(Vec::new()),
        Token::Quoted(inner) => phrase(inner, folding),
        Token::Operator('(') if depth < DEPTH_MAX => {
            let inner = group(tokens, depth + 1, folding)?;
            tokens.next()?;
            Wanted::Group(inner)
        }
        Token::Operator(_) => return None,
    };
    Some(vec![wanted])
}
