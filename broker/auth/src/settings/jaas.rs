//! The part of `sasl.jaas.config` that means something here: the users of `PlainLoginModule`.

use api::secret::Secret;
use regex::Regex;

const KNOWN_MODULES: [&str; 3] = [
    "PlainLoginModule",
    "ScramLoginModule",
    "OAuthBearerLoginModule",
];

/// # Errors
/// The reason, without any part of the value: it holds passwords.
pub(super) fn users(text: &str) -> Result<Vec<(String, Secret)>, &'static str> {
    const OPTION: &str = r#"\s+([^\s=;"]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'([^']*)'|([^\s;"']+))"#;
    const MALFORMED: &str =
        "write one login module, as in: PlainLoginModule required user_NAME=\"PASSWORD\";";
    let whole =
        Regex::new(&format!(r"^([\w.]+)\s+\w+((?:{OPTION})*)\s*;?$")).map_err(|_| MALFORMED)?;
    let parts = whole.captures(text.trim()).ok_or(MALFORMED)?;
    let part = |at| parts.get(at).map_or("", |part| part.as_str());
    if !KNOWN_MODULES.contains(&part(1).rsplit('.').next().unwrap_or_default()) {
        return Err(
            "its login module is not provided; use PlainLoginModule, ScramLoginModule or OAuthBearerLoginModule",
        );
    }
    let option = Regex::new(OPTION).map_err(|_| MALFORMED)?;
    let escape = Regex::new(r"\\(.)").map_err(|_| MALFORMED)?;
    let users = option.captures_iter(part(2)).filter_map(|option| {
        let name = option.get(1)?.as_str().strip_prefix("user_")?;
        let password = match option.get(2) {
            Some(quoted) => escape.replace_all(quoted.as_str(), "$1").into_owned(),
            None => option.get(3).or_else(|| option.get(4))?.as_str().to_owned(),
        };
        Some((name.to_owned(), Secret::new(password)))
    });
    Ok(users.collect())
}
