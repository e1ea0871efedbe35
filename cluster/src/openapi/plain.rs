//! Brings derived schemas into the plain forms from which generators make simple clients.

use schemars::Schema;
use serde_json::{Map, Value, json};

/// Turns the variants of an enum into one list of words, or into one object that has the fields of all.
pub(super) fn merge_variants(schema: &mut Schema) {
    let Some(Value::Array(variants)) = schema.remove("oneOf") else {
        return;
    };
    let schema = schema.ensure_object();
    let is_common = |name: &&Value| {
        variants
            .iter()
            .all(|it| items(&it["required"]).contains(name))
    };
    let required = Vec::from_iter(items(&variants[0]["required"]).iter().filter(is_common));
    if !required.is_empty() {
        schema.insert("required".to_owned(), json!(required));
    }
    for variant in &variants {
        merge(schema, variant);
    }
}

fn merge(all: &mut Map<String, Value>, variant: &Value) {
    for (key, value) in variant.as_object().into_iter().flatten() {
        match key.as_str() {
            "description" | "required" => {}
            "const" | "enum" => {
                let words = all.entry("enum").or_insert(json!([]));
                let more = value
                    .as_array()
                    .map_or(std::slice::from_ref(value), Vec::as_slice);
                *words = [items(words), more].concat().into();
            }
            "properties" => {
                let fields = all.entry(key).or_insert(json!({}));
                for (name, field) in value.as_object().into_iter().flatten() {
                    // Only the tag differs between the variants.
                    if fields[name].is_null() {
                        fields[name] = field.clone();
                    }
                    if let (Some(_), Some(tag)) = (field.get("const"), fields[name].as_object_mut())
                    {
                        tag.remove("const");
                        merge(tag, field);
                    }
                }
            }
            _ => drop(all.insert(key.clone(), value.clone())),
        }
    }
}

/// Drops what follows from Rust's types rather than from the API, and the line breaks of comments.
pub(super) fn drop_details(schema: &mut Schema) {
    for key in ["default", "minimum", "maximum", "uniqueItems"] {
        schema.remove(key);
    }
    if schema.remove("format").is_some_and(|it| it != "double") {
        schema.insert("format".to_owned(), "int64".into());
    }
    if let Some(Value::String(text)) = schema.get_mut("description") {
        *text = text.replace('\n', " ");
    }
}

/// An answer may gain fields. One that it can leave out is never null, unless it is marked with `x-nullable`.
pub(super) fn as_answer(schema: &mut Schema) {
    if schema.get("additionalProperties") == Some(&json!(false)) {
        schema.remove("additionalProperties");
    }
    let required = schema.get("required").cloned().unwrap_or_default();
    let fields = schema.get_mut("properties").and_then(Value::as_object_mut);
    for (name, field) in fields.into_iter().flatten() {
        if let Value::Object(field) = field
            && field.remove("x-nullable").is_none()
            && !items(&required).contains(&json!(name))
        {
            forbid_null(field);
        }
    }
}

fn forbid_null(field: &mut Map<String, Value>) {
    if let Some([kind, _null]) = field.get("type").map(items) {
        field.insert("type".to_owned(), kind.clone());
    } else if let Some([Value::Object(kind), _null]) = field.get("anyOf").map(items) {
        field.extend(kind.clone());
        field.remove("anyOf");
    }
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}
