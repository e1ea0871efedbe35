//! Limits on the size of statements.

/// How large, deep and wide a statement may be, and how far the gate may change it.
#[derive(Debug, Clone)]
pub struct Limits {
    /// Bytes of one statement. Large values belong into parameters.
    pub sql_bytes_max: usize,
    /// Bytes of a script of several statements.
    pub script_bytes_max: usize,
    /// Statements in a script.
    pub script_statements_max: usize,
    /// Parentheses in parentheses, subqueries included.
    pub nesting_max: usize,
    /// Parameters, and the highest number of one.
    pub params_max: usize,
    /// UNION, EXCEPT and INTERSECT in one statement.
    pub compound_terms_max: usize,
    /// SELECTs in one statement.
    pub selects_max: usize,
    /// Tables in the WITH clauses of one statement.
    pub with_tables_max: usize,
    /// ON CONFLICT clauses in one statement.
    pub upsert_clauses_max: usize,
    /// The gate may rewrite a statement for speed.
    pub query_rewrites: bool,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            sql_bytes_max: 1 << 20,
            script_bytes_max: 16 << 20,
            script_statements_max: 10_000,
            nesting_max: 100,
            params_max: 32_766,
            compound_terms_max: 500,
            selects_max: 1_000,
            with_tables_max: 100,
            upsert_clauses_max: 32,
            query_rewrites: true,
        }
    }
}
