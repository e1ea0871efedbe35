//! The terminal while `top` runs: the alternate screen, keys, and a sample at each interval.

use std::io::{Read, stdin};
use std::time::Duration;

use nix::sys::termios::{
    LocalFlags, SetArg, SpecialCharacterIndices, Termios, tcgetattr, tcsetattr,
};
use serde_json::Value;
use tidegate_node::bodies::activity::Session;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;

use super::cells::{BOLD, Line, RED, YELLOW};
use super::screen::View;
use super::{Sort, TopArgs, fetch, read};
use crate::address::Node;
use crate::signals::EndSignals;
use crate::{Failure, write_out};

/// The alternate screen, without cursor and without wrapping.
const ENTER: &[u8] = b"\x1b[?1049h\x1b[?25l\x1b[?7l";
const LEAVE: &[u8] = b"\x1b[?7h\x1b[?25h\x1b[?1049l";
/// Rows that Page Up and Page Down move by.
const PAGE: isize = 10;
const KEYS_QUEUED_MAX: usize = 64;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Key {
    Move(isize),
    Quit,
    Other(u8),
}

/// Gives the terminal back as it was when dropped.
struct Terminal(Termios);

/// Width and height of the terminal.
pub fn size() -> (usize, usize) {
    let (height, width) = console::Term::stdout().size();
    (width.into(), height.into())
}

/// Draws until the user quits, or a signal ends the program.
pub async fn run(
    node: &Node,
    mut view: View,
    args: &TopArgs,
    has_color: bool,
) -> Result<(), Failure> {
    let mut resized = signal(SignalKind::window_change()).map_err(Failure::failed)?;
    let mut ended = EndSignals::listen()?;
    let _terminal = Terminal::enter()?;
    let mut keys = keys()?;
    let mut next = Box::pin(sample(node, args.interval, view.sort, args.limit));
    // The session whose kill waits for a yes, and whether all of it is meant.
    let mut asked: Option<(Session, bool)> = None;
    loop {
        draw(&view, has_color)?;
        let key = tokio::select! {
            answer = &mut next => {
                match answer.and_then(read) {
                    Ok(sample) => view.update(sample),
                    Err(failure) => view.problem = Some(failure.message),
                }
                next = Box::pin(sample(node, args.interval, view.sort, args.limit));
                continue;
            }
            _ = resized.recv() => continue,
            _ = ended.recv() => Key::Quit,
            key = keys.recv() => key.unwrap_or(Key::Quit),
        };
        view.notice = None;
        match (key, asked.take()) {
            (Key::Quit, _) => return Ok(()),
            (Key::Other(b'y'), Some((session, ends_session))) => {
                view.notice = Some(killed(node, &session, ends_session).await);
            }
            (_, Some(_)) => {}
            (Key::Move(step), None) => view.select(step),
            (Key::Other(b'i'), None) => view.shows_idle = !view.shows_idle,
            (Key::Other(b's'), None) => view.sort = view.sort.next(),
            (Key::Other(key @ (b'k' | b'K')), None) => {
                view.select(0);
                asked = view
                    .selected()
                    .map(|session| (session.clone(), key == b'K'));
                view.notice = asked
                    .as_ref()
                    .map(|(session, ends)| question(session, *ends));
            }
            (Key::Other(_), None) => {}
        }
        if matches!(key, Key::Other(b's' | b'y')) {
            next = Box::pin(sample(node, Duration::ZERO, view.sort, args.limit));
        }
    }
}

async fn sample(node: &Node, after: Duration, sort: Sort, limit: u16) -> Result<Value, Failure> {
    tokio::time::sleep(after).await;
    fetch(node, sort, limit).await
}

fn question(session: &Session, ends_session: bool) -> Line {
    let text = match ends_session {
        true => format!(
            "Kill session {} and roll back its transaction? y/n",
            session.id
        ),
        false => format!("Kill the statement of session {}? y/n", session.id),
    };
    Line::default().and(text, YELLOW)
}

async fn killed(node: &Node, session: &Session, ends_session: bool) -> Line {
    /// Keys wait meanwhile.
    const ANSWER_MAX: Duration = Duration::from_secs(5);
    let asking = node.kill(session.id, ends_session, Some(session.statement));
    match tokio::time::timeout(ANSWER_MAX, asking).await {
        Ok(Ok(answer)) => Line::default().and(answer["message"].as_str().unwrap_or_default(), BOLD),
        Ok(Err(failure)) => Line::default().and(failure.message, RED),
        Err(_) => Line::default().and("The node has not answered the kill", RED),
    }
}

/// Writes over the last screen, which does not flicker as clearing it would.
fn draw(view: &View, has_color: bool) -> Result<(), Failure> {
    let (width, height) = size();
    let mut out = String::new();
    for (row, line) in view.screen((width, height)).into_iter().enumerate() {
        let is_marked = line.is_selected;
        let text = line.print(Some(width), has_color || is_marked);
        out += &format!("\x1b[{};1H\x1b[K{text}", row + 1);
    }
    write_out(out.as_bytes())
}

/// The thread ends with the process.
fn keys() -> Result<mpsc::Receiver<Key>, Failure> {
    let (sender, keys) = mpsc::channel(KEYS_QUEUED_MAX);
    let started = std::thread::Builder::new().spawn(move || {
        let mut bytes = [0; 64];
        while let Ok(count @ 1..) = stdin().read(&mut bytes) {
            let mut rest = &bytes[..count];
            while let Some((key, length)) = first_key(rest) {
                rest = &rest[length..];
                if sender.blocking_send(key).is_err() {
                    return;
                }
            }
        }
    });
    started.map_err(|error| {
        Failure::failed(format!(
            "could not start a thread to read the keyboard: {error}"
        ))
    })?;
    Ok(keys)
}

/// With the number of its bytes.
fn first_key(bytes: &[u8]) -> Option<(Key, usize)> {
    Some(match bytes {
        [] => return None,
        [0x1b, b'[' | b'O', b'A', ..] => (Key::Move(-1), 3),
        [0x1b, b'[' | b'O', b'B', ..] => (Key::Move(1), 3),
        [0x1b, b'[', b'5', b'~', ..] => (Key::Move(-PAGE), 4),
        [0x1b, b'[', b'6', b'~', ..] => (Key::Move(PAGE), 4),
        // The letters of another sequence are no keys.
        [0x1b, ..] => (Key::Other(0x1b), bytes.len()),
        // Ctrl-C and Ctrl-D too.
        [b'q' | 3 | 4, ..] => (Key::Quit, 1),
        [key, ..] => (Key::Other(*key), 1),
    })
}

impl Terminal {
    fn enter() -> Result<Self, Failure> {
        let before = tcgetattr(stdin()).map_err(Failure::failed)?;
        let mut raw = before.clone();
        raw.local_flags
            .remove(LocalFlags::ICANON | LocalFlags::ECHO | LocalFlags::ISIG);
        raw.control_chars[SpecialCharacterIndices::VMIN as usize] = 1;
        tcsetattr(stdin(), SetArg::TCSANOW, &raw).map_err(Failure::failed)?;
        let terminal = Self(before);
        write_out(ENTER)?;
        Ok(terminal)
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        write_out(LEAVE).ok();
        tcsetattr(stdin(), SetArg::TCSANOW, &self.0).ok();
    }
}
