//! Lines of styled text. Every text passes [`Span::new`], so none can hold an escape sequence or a line end.

use console::{measure_text_width, truncate_str};

use crate::terminal::picture;

/// Between two columns.
const GAP: &str = "  ";

/// The parameters of an SGR sequence.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Style(&'static str);

pub const PLAIN: Style = Style("");
pub const BOLD: Style = Style("1");
pub const DIM: Style = Style("2");
pub const RED: Style = Style("1;31");
pub const GREEN: Style = Style("32");
pub const YELLOW: Style = Style("33");
pub const CYAN: Style = Style("36");
pub const TITLE: Style = Style("1;36");

/// Text in one style.
#[derive(Debug, Clone)]
pub struct Span {
    text: String,
    style: Style,
}

/// One line of the screen.
#[derive(Debug, Clone, Default)]
pub struct Line {
    spans: Vec<Span>,
    /// It is shown in reverse video.
    pub is_selected: bool,
}

/// A column of a table.
#[derive(Debug, Clone, Copy)]
pub struct Column {
    pub title: &'static str,
    pub is_number: bool,
    /// It is left out on a narrower screen.
    pub screen_min: usize,
}

impl Span {
    /// With control characters made visible.
    pub fn new(text: impl AsRef<str>, style: Style) -> Self {
        let shown = |c| match c {
            c if !is_unsafe(c) => c,
            c if picture(c) != c => picture(c),
            _ => char::REPLACEMENT_CHARACTER,
        };
        let text = text.as_ref().chars().map(shown).collect();
        Self { text, style }
    }

    /// No wider than this.
    pub fn cut(mut self, width: usize) -> Self {
        if self.width() > width {
            self.text = truncate_str(&self.text, width, "…").into_owned();
        }
        self
    }

    fn width(&self) -> usize {
        measure_text_width(&self.text)
    }
}

impl Line {
    /// With this text at its end.
    pub fn and(mut self, text: impl AsRef<str>, style: Style) -> Self {
        self.spans.push(Span::new(text, style));
        self
    }

    /// With another line at the right edge, if both fit.
    pub fn beside(self, right: Self, width: usize) -> Self {
        let Some(space) = width.checked_sub(self.width() + right.width() + GAP.len()) else {
            return self;
        };
        let mut line = self.and(" ".repeat(space + GAP.len()), PLAIN);
        line.spans.extend(right.spans);
        line
    }

    fn width(&self) -> usize {
        self.spans.iter().map(Span::width).sum()
    }

    /// Its text, cut to a width.
    pub fn print(self, width: Option<usize>, has_color: bool) -> String {
        let (mut out, mut left) = (String::new(), width.unwrap_or(usize::MAX));
        let is_reversed = self.is_selected && has_color;
        for span in self.spans {
            if left == 0 {
                break;
            }
            let is_last = span.width() > left;
            let span = span.cut(left);
            left = if is_last { 0 } else { left - span.width() };
            match span.style {
                Style(style) if has_color && !is_reversed && !style.is_empty() => {
                    out += &format!("\x1b[{style}m{}\x1b[0m", span.text);
                }
                _ => out += &span.text,
            }
        }
        match is_reversed && width.is_some() {
            true => format!("\x1b[7m{out}{}\x1b[0m", " ".repeat(left)),
            false => out.trim_end().to_owned(),
        }
    }
}

impl Column {
    /// Aligned to the left.
    pub const fn text(title: &'static str, screen_min: usize) -> Self {
        Self {
            title,
            is_number: false,
            screen_min,
        }
    }

    /// Aligned to the right.
    pub const fn number(title: &'static str, screen_min: usize) -> Self {
        Self {
            title,
            is_number: true,
            screen_min,
        }
    }
}

/// A heading and a line for each row. Empty columns are left out, and the last one takes the rest of the screen.
pub fn table<const N: usize>(
    columns: &[Column; N],
    rows: &[[Span; N]],
    screen: usize,
) -> Vec<Line> {
    let heading = columns.map(|column| Span::new(column.title, DIM));
    let widths: [Option<usize>; N] = std::array::from_fn(|at| {
        let widest = rows.iter().map(|row| row[at].width()).max();
        let widest = widest.filter(|widest| *widest > 0 && screen >= columns[at].screen_min);
        widest.map(|widest| widest.max(heading[at].width()))
    });
    let line = |row: &[Span; N]| {
        let mut line = Line::default();
        for (at, cell) in row.iter().enumerate() {
            let Some(width) = widths[at] else { continue };
            let padding = if at + 1 < N { width - cell.width() } else { 0 };
            let (before, behind) = if columns[at].is_number {
                (padding, 0)
            } else {
                (0, padding)
            };
            line = line.and(" ".repeat(before), PLAIN);
            line.spans.push(cell.clone());
            if at + 1 < N {
                line = line.and(" ".repeat(behind) + GAP, PLAIN);
            }
        }
        line
    };
    std::iter::once(&heading).chain(rows).map(line).collect()
}

/// A text on at most so many lines; the last one has all that is left.
pub fn wrapped(text: &str, width: usize, lines_max: usize) -> Vec<Line> {
    let text = Span::new(text, PLAIN).text;
    let (mut rest, mut lines) = (text.as_str(), Vec::new());
    while lines.len() + 1 < lines_max && measure_text_width(rest) > width {
        let fits = truncate_str(rest, width, "").len();
        let end = rest[..fits]
            .rfind(' ')
            .filter(|at| *at > fits / 2)
            .unwrap_or(fits);
        lines.push(Line::default().and(&rest[..end], PLAIN));
        rest = rest[end..].trim_start();
    }
    lines.push(Line::default().and(rest, PLAIN));
    lines
}

/// True for a character that a terminal obeys, or that reorders the text around it.
pub fn is_unsafe(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Milliseconds, in about three digits.
pub fn time(ms: f64) -> String {
    let seconds = (ms / 1e3) as u64;
    match ms {
        ..0.9995 => format!("{:.0}µs", ms * 1e3),
        ..9.95 => format!("{ms:.1}ms"),
        ..999.5 => format!("{ms:.0}ms"),
        ..60e3 => format!("{:.1}s", ms / 1e3),
        ..3.6e6 => format!("{}m{:02}s", seconds / 60, seconds % 60),
        _ => format!("{}h{:02}m", seconds / 3_600, seconds / 60 % 60),
    }
}

/// A count, in about four digits.
pub fn count(count: f64) -> String {
    match count {
        ..1e4 => format!("{count:.0}"),
        ..1e6 => format!("{:.1}k", count / 1e3),
        ..1e9 => format!("{:.1}M", count / 1e6),
        _ => format!("{:.1}G", count / 1e9),
    }
}

/// A share from 0 to 1 as a bar of eight cells.
pub fn bar(share: f64) -> String {
    let eighths = (share.clamp(0.0, 1.0) * 64.0).round() as usize;
    let end = ["", "▏", "▎", "▍", "▌", "▋", "▊", "▉"][eighths % 8];
    format!("{:8}", "█".repeat(eighths / 8) + end)
}

/// One cell for each value, as high as its share of the greatest.
pub fn sparkline(values: &[f64]) -> String {
    let greatest = values.iter().copied().fold(1.0, f64::max);
    let cell =
        |value: &f64| ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'][(value / greatest * 7.0) as usize];
    values.iter().map(cell).collect()
}
