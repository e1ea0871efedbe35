//! Lists that do not depend on tables.

use tidegate_sql::value::Value;

use super::Listing;

/// `SHOW ENGINES`
pub fn engines() -> Listing {
    let mut listing = Listing::new("Engine Support Comment Transactions XA Savepoints");
    let comment = "Tidegate's only engine, under the name that applications ask for";
    listing.push(
        ["InnoDB", "DEFAULT", comment, "YES", "NO", "YES"]
            .map(Value::from)
            .into(),
    );
    listing
}

/// `SHOW CHARACTER SET`
pub fn charsets() -> Listing {
    let mut listing = Listing::new("Charset Description _ #Maxlen");
    listing.columns[2].0 = "Default collation".into();
    for (name, description, collation, length) in [
        ("utf8mb4", "UTF-8 Unicode", "utf8mb4_0900_ai_ci", 4),
        ("utf8mb3", "UTF-8 Unicode", "utf8mb3_general_ci", 3),
        ("binary", "Binary pseudo charset", "binary", 1),
    ] {
        listing.push(vec![
            name.into(),
            description.into(),
            collation.into(),
            Value::Integer(length),
        ]);
    }
    listing
}

/// `SHOW COLLATION`
pub fn collations() -> Listing {
    let mut listing = Listing::new("Collation Charset #Id Default Compiled #Sortlen Pad_attribute");
    for (name, id) in [
        ("utf8mb4_0900_ai_ci", 255),
        ("utf8mb4_bin", 46),
        ("utf8mb4_general_ci", 45),
        ("utf8mb4_unicode_520_ci", 246),
        ("utf8mb4_unicode_ci", 224),
        ("utf8mb3_general_ci", 33),
        ("binary", 63),
    ] {
        let charset = name.split('_').next().unwrap_or(name);
        let default = if matches!(id, 255 | 33 | 63) {
            "Yes"
        } else {
            ""
        };
        let pad = if id == 255 || id == 63 {
            "NO PAD"
        } else {
            "PAD SPACE"
        };
        listing.push(vec![
            name.into(),
            charset.into(),
            Value::Integer(id),
            default.into(),
            "Yes".into(),
            Value::Integer(1),
            pad.into(),
        ]);
    }
    listing
}

/// Lists that are always empty here, by the words behind SHOW.
pub fn empty(words: &str) -> Option<Listing> {
    let names = match words {
        "WARNINGS" | "ERRORS" => "Level #Code Message",
        "EVENTS" => {
            "Db Name Definer Time_zone Type Execute_at Interval_value Interval_field Starts Ends Status \
             #Originator character_set_client collation_connection Database_Collation"
        }
        "PLUGINS" => "Name Status Type Library License",
        "OPEN TABLES" => "Database Table #In_use #Name_locked",
        "MASTER STATUS" | "BINARY LOG STATUS" => {
            "File #Position Binlog_Do_DB Binlog_Ignore_DB Executed_Gtid_Set"
        }
        "SLAVE STATUS" | "REPLICA STATUS" => "Replica_IO_State",
        _ => return None,
    };
    Some(Listing::new(names))
}
