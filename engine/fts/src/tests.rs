//! Comparisons with C SQLite, on the shadow tables of real FTS5 tables.

mod damage;
mod generate;
mod searches;
mod speed;
mod syntax;
mod table;
mod tokens;
mod writes;
