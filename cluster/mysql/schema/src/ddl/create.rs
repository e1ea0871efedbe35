//! CREATE TABLE and CREATE INDEX.

use sqlparser::ast::helpers::stmt_create_table::CreateTableBuilder;
use sqlparser::ast::{
    AlterTableOperation as Op, ColumnDef, CommentDef, CreateTable, CreateTableLike,
    CreateTableLikeKind, CreateTableOptions, Expr, Ident, NamedParenthesizedList, Query, SqlOption,
    Statement, TableConstraint,
};
use sqlparser::tokenizer::{Token, TokenWithSpan};

use super::{Alteration, Clause, Ddl, Options, type_names};
use crate::parsing;
use crate::reader::{Read, Reader};

impl Reader {
    /// Behind CREATE.
    pub(super) fn create(&mut self) -> Read<Option<Ddl>> {
        let replaces = self.take("OR REPLACE");
        let is_temporary = self.take("TEMPORARY");
        if self.take("TABLE") {
            let mut create = self.create_table()?;
            (create.or_replace, create.temporary) = (replaces, is_temporary);
            return Ok(Some(Ddl::CreateTable(Box::new(create))));
        }
        let kinds = ["INDEX", "UNIQUE INDEX", "FULLTEXT INDEX", "SPATIAL INDEX"];
        let kind = kinds
            .into_iter()
            .find(|kind| !is_temporary && self.take(kind));
        let alteration = kind.map(|kind| self.create_index(kind, replaces));
        Ok(alteration.transpose()?.map(Box::new).map(Ddl::AlterTable))
    }

    fn create_table(&mut self) -> Read<CreateTable> {
        let if_not_exists = self.take("IF NOT EXISTS");
        let create = CreateTableBuilder::new(self.table_name()?).if_not_exists(if_not_exists);
        let is_enclosed = self.take("( LIKE");
        if is_enclosed || self.take("LIKE") {
            let like = CreateTableLike {
                name: self.table_name()?,
                defaults: None,
            };
            if is_enclosed {
                self.expect(")")?;
            }
            return Ok(create.like(Some(CreateTableLikeKind::Plain(like))).build());
        }
        let (mut columns, mut constraints) = (Vec::new(), Vec::new());
        if !self.is_at_query() && self.take("(") {
            self.list(|this| this.element(&mut columns, &mut constraints))?;
            self.expect(")")?;
        }
        let mut options = Options::default();
        while self.table_option(&mut options)? {
            self.take(",");
        }
        self.refuse(&["IGNORE", "REPLACE"])?;
        let has_query = self.take("AS") || self.is_at_query();
        Ok(create
            .columns(columns)
            .constraints(constraints)
            .table_options(as_parsed(options))
            .query(has_query.then(|| self.query()).transpose()?)
            .build())
    }

    /// A column or a constraint.
    fn element(
        &mut self,
        columns: &mut Vec<ColumnDef>,
        constraints: &mut Vec<TableConstraint>,
    ) -> Read<()> {
        self.refuse(&["PERIOD FOR"])?;
        let mut item = self.item();
        type_names::respell_column(&mut item, 0);
        self.strip_key_options(&mut item)?;
        columns.extend(self.take_expressions(&mut item)?);
        self.whole(item, |item| {
            match item.parser.parse_optional_table_constraint()? {
                Some(constraint) => constraints.push(constraint),
                None => columns.push(item.parser.parse_column_def()?),
            }
            Ok(())
        })
    }

    fn is_at_query(&self) -> bool {
        let starts = ["SELECT", "WITH", "( SELECT", "( WITH", "( ("];
        starts.iter().any(|words| self.is_at(words))
    }

    fn query(&mut self) -> Read<Box<Query>> {
        match parsing::parse(self.rest(), self.modes)? {
            Statement::Query(query) => Ok(query),
            _ => self.expected("a query"),
        }
    }

    /// As the ALTER TABLE that means the same.
    fn create_index(&mut self, kind: &str, replaces: bool) -> Read<Alteration> {
        let is_conditional = self.take("IF NOT EXISTS");
        // MySQL wants a name. Earlier releases did not.
        let name = (!self.is_at("ON")).then(|| self.name()).transpose()?;
        self.key_options()?;
        self.expect("ON")?;
        let table = self.table_name()?;
        let head = ["ADD"].into_iter().chain(kind.split(' '));
        let mut key = Vec::from_iter(head.map(Token::make_keyword));
        key.extend(
            name.iter()
                .map(|name| Token::make_word(&name.value, Some('`'))),
        );
        let mut key = Vec::from_iter(key.into_iter().map(TokenWithSpan::wrap));
        if !self.is_at("(") {
            return self.expected("(");
        }
        key.append(&mut self.item());
        self.strip_key_options(&mut key)?;
        let hidden = self.take_expressions(&mut key)?;
        let add = self.whole(key, |key| Ok(key.parser.parse_alter_table_operation()?))?;
        let dropped = name.filter(|_| replaces).map(|name| Op::DropIndex { name });
        let mut alteration = Alteration::of(table);
        let clauses = dropped.map(|drop| (drop, true)).into_iter();
        let clauses = clauses.chain([(add, is_conditional)]);
        alteration.clauses = Vec::from_iter(
            clauses.map(|(change, condition)| (Clause::Operation(Box::new(change)), condition)),
        );
        alteration.add_hidden(hidden);
        Ok(alteration)
    }
}

/// As the parser gives the options of a stored definition.
fn as_parsed(options: Options) -> CreateTableOptions {
    let pair = |(key, value): (&str, Option<String>)| {
        Some(SqlOption::KeyValue {
            key: vec![Ident::new(key)].into(),
            value: Expr::Identifier(Ident::new(value?)),
        })
    };
    let pairs = [
        ("CHARSET", options.default.name),
        ("COLLATE", options.default.collation),
        ("LOOSE", options.is_loose.then(String::new)),
        ("AUTO_INCREMENT", options.next_id.map(|id| id.to_string())),
    ];
    let mut all = Vec::from_iter(pairs.into_iter().filter_map(pair));
    all.extend(
        options
            .comment
            .map(CommentDef::WithEq)
            .map(SqlOption::Comment),
    );
    all.extend(options.engine.map(|name| {
        SqlOption::NamedParenthesizedList(NamedParenthesizedList {
            key: Ident::new("ENGINE"),
            name: Some(Ident::new(name)),
            values: Vec::new(),
        })
    }));
    CreateTableOptions::Plain(all)
}
