//! `--formatter`: rows as a table, as JSON or as CSV, in the forms of `rabbitmqctl`.

use anyhow::{Result, bail};
use api::escape;
use serde_json::{Value, json};

use super::term;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Formatter {
    #[default]
    Table,
    Json,
    Csv,
}

impl Formatter {
    pub(super) fn named(name: &str) -> Result<Self> {
        match name {
            "table" | "pretty_table" | "string" => Ok(Self::Table),
            "json" => Ok(Self::Json),
            "csv" => Ok(Self::Csv),
            _ => bail!("there is no formatter '{name}'; use json, csv or table"),
        }
    }

    /// The text of `rows`, each with one value a column. A table or CSV without rows has no header either.
    pub(super) fn rows(
        self,
        columns: &[&str],
        rows: &[Vec<Value>],
        has_header: bool,
    ) -> Result<String> {
        let header = (has_header && !rows.is_empty())
            .then(|| columns.iter().map(ToString::to_string).collect::<Vec<_>>());
        let cells = rows.iter().map(|row| {
            let cells = columns.iter().zip(row);
            cells.map(|(column, value)| cell(column, value)).collect()
        });
        let lines = header.into_iter().chain(cells);
        match self {
            Self::Table => Ok(lines.map(|cells| table_line(&cells)).collect()),
            Self::Csv => csv_text(lines),
            Self::Json => Ok(json_text(columns, rows)),
        }
    }
}

fn cell(column: &str, value: &Value) -> String {
    match column {
        "tags" => term::atoms(value),
        "definition" | "value" => value.to_string(),
        _ => term::text(value),
    }
}

fn table_line(cells: &[String]) -> String {
    let cells: Vec<String> = cells.iter().map(|cell| escape::line(cell)).collect();
    cells.join("\t") + "\n"
}

fn csv_text(lines: impl Iterator<Item = Vec<String>>) -> Result<String> {
    let mut writer = csv::WriterBuilder::new()
        .quote_style(csv::QuoteStyle::Always)
        .from_writer(Vec::new());
    for cells in lines {
        writer.write_record(cells.into_iter().map(without_formula))?;
    }
    Ok(String::from_utf8(writer.into_inner()?)?)
}

/// A spreadsheet runs such a cell, unless an apostrophe comes first.
fn without_formula(cell: String) -> String {
    match cell.starts_with(['=', '+', '-', '@', '\t', '\r']) && cell.parse::<f64>().is_err() {
        true => format!("'{cell}"),
        false => cell,
    }
}

/// One object a line, with its fields in the order of the columns.
fn json_text(columns: &[&str], rows: &[Vec<Value>]) -> String {
    let objects = rows.iter().map(|row| {
        let fields = columns.iter().zip(row);
        let fields =
            fields.map(|(column, value)| format!("{}:{}", json!(column), field(column, value)));
        format!("{{{}}}\n", fields.collect::<Vec<_>>().join(","))
    });
    format!("[\n{}]\n", objects.collect::<Vec<_>>().join(","))
}

fn field(column: &str, value: &Value) -> Value {
    match (column, value) {
        ("definition" | "value", _) => value.to_string().into(),
        ("arguments" | "client_properties", _) => typed(value).1,
        (_, Value::Null) => "".into(),
        _ => value.clone(),
    }
}

/// A value of an AMQP table with the name of its type. A table is a list of `[name, type, value]`.
fn typed(value: &Value) -> (&'static str, Value) {
    match value {
        Value::Null => ("void", Value::Null),
        Value::Bool(_) => ("bool", value.clone()),
        Value::Number(number) if number.is_f64() => ("double", value.clone()),
        Value::Number(_) => ("long", value.clone()),
        Value::String(_) => ("longstr", value.clone()),
        Value::Array(items) => (
            "array",
            items.iter().map(|item| json!(typed(item))).collect(),
        ),
        Value::Object(fields) => {
            let fields = fields.iter().map(|(name, value)| {
                let (kind, value) = typed(value);
                json!([name, kind, value])
            });
            ("table", fields.collect())
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Formatter;

    #[test]
    fn a_name_in_csv_is_no_formula() {
        let rows = [vec![json!("=1+1"), json!(-1)]];
        let text = Formatter::Csv.rows(&["name", "priority"], &rows, true);
        assert!(text.unwrap().ends_with("\"'=1+1\",\"-1\"\n"));
    }

    /// The expected texts are those of `rabbitmqctl` 4.2.5.
    #[test]
    fn json_and_csv_are_those_of_rabbitmqctl() {
        let columns = ["name", "definition", "priority"];
        let rows = [
            vec![json!("a\"b,c"), json!({ "max-length": 1000 }), json!(1)],
            vec![json!(""), json!({}), json!(0)],
        ];
        let expected = r#"[
{"name":"a\"b,c","definition":"{\"max-length\":1000}","priority":1}
,{"name":"","definition":"{}","priority":0}
]
"#;
        assert_eq!(
            Formatter::Json.rows(&columns, &rows, true).unwrap(),
            expected
        );
        let expected = r#""name","definition","priority"
"a""b,c","{""max-length"":1000}","1"
"","{}","0"
"#;
        assert_eq!(
            Formatter::Csv.rows(&columns, &rows, true).unwrap(),
            expected
        );
        assert_eq!(Formatter::Json.rows(&columns, &[], true).unwrap(), "[\n]\n");
        assert_eq!(Formatter::Csv.rows(&columns, &[], true).unwrap(), "");
        let arguments = [vec![
            json!({ "a": true, "n": 1.5, "s": "x", "t": { "u": 1 } }),
        ]];
        let expected = r#"[
{"arguments":[["a","bool",true],["n","double",1.5],["s","longstr","x"],["t","table",[["u","long",1]]]]}
]
"#;
        assert_eq!(
            Formatter::Json
                .rows(&["arguments"], &arguments, true)
                .unwrap(),
            expected
        );
    }
}
