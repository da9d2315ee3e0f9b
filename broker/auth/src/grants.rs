//! The groups, tags and permissions in the claims of a verified token. Without settings, claims grant nothing.

use std::sync::Arc;

use api::oauth::{Scope, TAG};
use serde_json::{Map, Value};

use super::jwt::Rejected;

/// RabbitMQ always reads these. The second is where Keycloak's requesting party tokens have their scopes.
const SCOPE_CLAIMS: [&str; 2] = ["scope", "authorization.permissions.scopes"];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct GrantSettings {
    /// `None` ignores the token's scopes.
    pub(crate) scope_prefix: Option<String>,
    pub(crate) scope_claims: Vec<String>,
    pub(crate) groups_claim: Option<String>,
    /// A token without the groups claim is taken, and has no groups.
    pub(crate) is_groups_claim_optional: bool,
    /// A group and one of its scopes, without the prefix.
    pub(crate) group_scopes: Vec<(String, String)>,
}

/// Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Grants {
    /// As principals: `Group:NAME`.
    pub(crate) groups: Arc<[String]>,
    pub(crate) tags: Arc<[Arc<str>]>,
    pub(crate) scopes: Arc<[Scope]>,
}

impl Grants {
    pub(crate) fn is_empty(&self) -> bool {
        self.groups.is_empty() && self.tags.is_empty() && self.scopes.is_empty()
    }
}

impl GrantSettings {
    /// # Errors
    /// The token's groups cannot be read. Taking it without them would lift the ACLs that deny a group.
    pub(crate) fn read(&self, claims: &Map<String, Value>) -> Result<Grants, Rejected> {
        let groups = self.groups(claims)?;
        let mut texts = self.own_scopes(claims);
        let of_groups = self.group_scopes.iter();
        let of_groups = of_groups.filter(|(group, _)| groups.contains(&group.as_str()));
        texts.extend(of_groups.map(|(_, scope)| scope.clone()));
        texts.sort();
        texts.dedup();
        let scope = |text: &String| Scope::parse(text, |name| claims.get(name)?.as_str());
        let tag = |text: &String| text.strip_prefix(TAG).map(Arc::from);
        Ok(Grants {
            groups: groups.iter().map(|name| format!("Group:{name}")).collect(),
            tags: texts.iter().filter_map(tag).collect(),
            scopes: texts.iter().filter_map(scope).collect(),
        })
    }

    fn groups<'a>(&self, claims: &'a Map<String, Value>) -> Result<Vec<&'a str>, Rejected> {
        let Some(claim) = &self.groups_claim else {
            return Ok(Vec::new());
        };
        // Microsoft Entra ID replaces a long list by a reference to it.
        if claims
            .get("_claim_names")
            .is_some_and(|names| names.get(claim).is_some())
            || claims.contains_key("hasgroups")
        {
            return Err(Rejected::Groups);
        }
        // At many providers the client chooses, by the scopes that it asks for, whether its token has the claim.
        if !self.is_groups_claim_optional && !has_claim(claims, claim) {
            return Err(Rejected::NoGroups);
        }
        let values = values_at(claims, claim).into_iter();
        values
            .filter(|value| !value.is_null())
            .map(|value| value.as_str().ok_or(Rejected::Groups))
            .collect()
    }

    /// Without their prefix.
    fn own_scopes(&self, claims: &Map<String, Value>) -> Vec<String> {
        let Some(prefix) = &self.scope_prefix else {
            return Vec::new();
        };
        let paths = SCOPE_CLAIMS
            .into_iter()
            .chain(self.scope_claims.iter().map(String::as_str));
        let mut scopes = Vec::new();
        for value in paths.flat_map(|path| values_at(claims, path)) {
            scopes.extend(words(value).map(str::to_owned));
            // An object lists scopes by resource server.
            for (server, listed) in value.as_object().into_iter().flatten() {
                let listed = items(listed).iter().flat_map(words);
                scopes.extend(listed.map(|scope| format!("{server}.{scope}")));
            }
        }
        let own = scopes.iter().filter_map(|scope| scope.strip_prefix(prefix));
        own.map(str::to_owned).collect()
    }
}

/// `path` is as for [`values_at`]. An empty list counts as present, and `null` as absent.
fn has_claim(claims: &Map<String, Value>, path: &str) -> bool {
    if let Some(value) = claims.get(path) {
        return !value.is_null();
    }
    path.split_once('.').is_some_and(|(first, rest)| {
        let has_rest = |item: &Value| item.as_object().is_some_and(|inner| has_claim(inner, rest));
        claims
            .get(first)
            .is_some_and(|outer| items(outer).iter().all(has_rest))
    })
}

/// `path` is the name of a claim, or else names with dots between them. A list stands for its items.
fn values_at<'a>(claims: &'a Map<String, Value>, path: &str) -> Vec<&'a Value> {
    if let Some(value) = claims.get(path) {
        return items(value).iter().collect();
    }
    let Some((first, rest)) = path.split_once('.') else {
        return Vec::new();
    };
    let objects = claims
        .get(first)
        .map(items)
        .unwrap_or_default()
        .iter()
        .filter_map(Value::as_object);
    objects.flat_map(|object| values_at(object, rest)).collect()
}

fn items(value: &Value) -> &[Value] {
    value
        .as_array()
        .map_or_else(|| std::slice::from_ref(value), Vec::as_slice)
}

fn words(value: &Value) -> impl Iterator<Item = &str> {
    value.as_str().unwrap_or_default().split_ascii_whitespace()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn settings() -> GrantSettings {
        GrantSettings {
            scope_prefix: Some("mq.".into()),
            scope_claims: vec!["realm.roles".into(), "https://a.example/s".into()],
            groups_claim: Some("groups".into()),
            is_groups_claim_optional: true,
            group_scopes: vec![("ops".into(), "tag:ops".into())],
        }
    }

    fn tags(settings: &GrantSettings, claims: &Value) -> Result<String, Rejected> {
        Ok(settings.read(claims.as_object().unwrap())?.tags.join(" "))
    }

    #[test]
    fn only_the_configured_claims_grant() {
        for (claims, expected) in [
            (json!({"scope": "openid mq.tag:a other.tag:b tag:c"}), "a"),
            (
                json!({"scope": ["mq.tag:b", 7, "mq.tag:a", "mq.tag:a"]}),
                "a b",
            ),
            (
                json!({"realm": {"roles": ["mq.tag:a"]}, "roles": ["mq.tag:b"]}),
                "a",
            ),
            (
                json!({"https://a.example/s": {"mq": ["tag:a"], "other": "tag:b"}}),
                "a",
            ),
            (
                json!({"authorization": {"permissions": [{"scopes": ["mq.tag:a"]}, 1]}}),
                "a",
            ),
            (json!({"groups": ["dev", "ops"]}), "ops"),
            (json!({"groups": "ops"}), "ops"),
            (
                json!({"groups": ["dev ops", "mq.tag:a"], "scope": "ops"}),
                "",
            ),
        ] {
            assert_eq!(
                tags(&settings(), &claims).as_deref(),
                Ok(expected),
                "{claims}"
            );
            let unset = GrantSettings::default().read(claims.as_object().unwrap());
            assert!(unset.unwrap().is_empty(), "{claims}");
        }
    }

    #[test]
    fn a_token_needs_the_groups_claim_unless_it_is_optional() {
        for (path, claims, has_it) in [
            ("groups", json!({"groups": []}), true),
            ("groups", json!({"groups": null}), false),
            ("groups", json!({"scope": "mq.tag:a"}), false),
            ("realm.groups", json!({"realm": {"groups": []}}), true),
            ("realm.groups", json!({"realm.groups": "a"}), true),
            ("realm.groups", json!({"realm": [{"groups": "a"}]}), true),
            ("realm.groups", json!({"realm": {}}), false),
            ("realm.groups", json!({"realm": null}), false),
            ("realm.groups", json!({"groups": []}), false),
        ] {
            let refusal = |is_groups_claim_optional| {
                let settings = GrantSettings {
                    groups_claim: Some(path.into()),
                    is_groups_claim_optional,
                    ..settings()
                };
                tags(&settings, &claims).err()
            };
            assert_eq!(
                refusal(false),
                (!has_it).then_some(Rejected::NoGroups),
                "{claims}"
            );
            assert_eq!(refusal(true), None, "{claims}");
        }
    }

    #[test]
    fn a_token_whose_groups_cannot_be_read_is_refused() {
        for claims in [
            json!({"groups": [{"name": "ops"}]}),
            json!({"groups": 7}),
            json!({"_claim_names": {"groups": "src1"}}),
            json!({"hasgroups": true}),
        ] {
            assert_eq!(
                tags(&settings(), &claims),
                Err(Rejected::Groups),
                "{claims}"
            );
            assert!(tags(&GrantSettings::default(), &claims).is_ok());
        }
    }
}
