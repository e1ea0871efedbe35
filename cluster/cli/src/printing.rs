//! Replaces the standard printing macros, which panic when the reader has gone (`| head`).
//!
//! A command goes on without its reader, so that it finishes its work and keeps its exit code. One that prints for ever
//! uses [`write_out`](super::write_out), which ends it.

use std::fmt::Arguments;
use std::io::{ErrorKind, Write};

macro_rules! print {
    ($($text:tt)+) => { $crate::printing::result(format_args!($($text)+)) };
}

macro_rules! println {
    ($($text:tt)+) => { print!("{}\n", format_args!($($text)+)) };
}

macro_rules! eprint {
    ($($text:tt)+) => { $crate::printing::message(format_args!($($text)+)) };
}

macro_rules! eprintln {
    ($($text:tt)+) => { eprint!("{}\n", format_args!($($text)+)) };
}

pub(super) fn result(text: Arguments<'_>) {
    if let Err(error) = std::io::stdout().write_fmt(text)
        && error.kind() != ErrorKind::BrokenPipe
    {
        eprintln!("error: cannot write to standard output: {error}");
        std::process::exit(1);
    }
}

pub(super) fn message(text: Arguments<'_>) {
    std::io::stderr().write_fmt(text).ok();
}
