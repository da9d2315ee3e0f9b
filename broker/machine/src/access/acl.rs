//! Kafka's ACLs, and what they allow a principal, as its `StandardAuthorizer` decides it.

mod binding;
mod covering;
mod range;
#[cfg(test)]
mod tests;

use std::net::IpAddr;
use std::ops::Bound::{Included, Unbounded};
use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub use binding::{
    Acl, CLUSTER, Filter, NameFilter, Operation, Operations, ResourceType, WILDCARD,
};
pub use range::Range;

/// The principal that stands for every user.
pub const ANY_USER: &str = "User:*";

/// ACLs in one cluster.
pub const ACLS_MAX: usize = 500_000;

/// The ACLs of one resource pattern, sorted, and so grouped by principal.
type Rules = Arc<Vec<Arc<Acl>>>;
type ByName = OrdMap<Arc<str>, Rules>;

/// All ACLs, indexed by resource pattern. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Acls {
    /// By resource type and whether the names are prefixes.
    patterns: OrdMap<(ResourceType, bool), ByName>,
    len: usize,
    bytes: usize,
}

/// The client that a decision is for.
#[derive(Clone, Copy, Debug)]
pub struct Subject<'a> {
    /// `User:NAME`.
    pub principal: &'a str,
    /// `Group:NAME` for each group of its token.
    pub groups: &'a [String],
    pub address: IpAddr,
    /// The same, as Java writes it.
    pub host: &'a str,
    /// `allow.everyone.if.no.acl.found`.
    pub is_allowed_without_acl: bool,
}

impl Acls {
    pub fn len(&self) -> usize {
        self.len
    }

    /// An estimate.
    pub fn memory_bytes(&self) -> usize {
        self.bytes
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// True if both are clones of one value. Takes constant time.
    pub fn is_same(&self, other: &Self) -> bool {
        self.patterns.ptr_eq(&other.patterns)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Arc<Acl>> {
        let rules = self.patterns.values().flat_map(OrdMap::values);
        rules.flat_map(|rules| rules.iter())
    }

    pub fn of_principal<'a>(&'a self, principal: &'a str) -> impl Iterator<Item = &'a Arc<Acl>> {
        let rules = self.patterns.values().flat_map(OrdMap::values);
        rules.flat_map(move |rules| of_principal(rules, principal))
    }

    pub fn insert(&mut self, acl: Acl) {
        let by_name = self
            .patterns
            .entry((acl.resource, acl.is_prefix))
            .or_default();
        let rules = by_name.entry(acl.name.clone()).or_default();
        if let Err(at) = rules.binary_search_by(|known| (**known).cmp(&acl)) {
            self.bytes += acl.memory_bytes();
            Arc::make_mut(rules).insert(at, Arc::new(acl));
            self.len += 1;
        }
    }

    pub fn remove(&mut self, acl: &Acl) {
        let key = (acl.resource, acl.is_prefix);
        let Some(by_name) = self.patterns.get_mut(&key) else {
            return;
        };
        let Some(rules) = by_name.get_mut(&acl.name) else {
            return;
        };
        if let Ok(at) = rules.binary_search_by(|known| (**known).cmp(acl)) {
            Arc::make_mut(rules).remove(at);
            self.len -= 1;
            self.bytes -= acl.memory_bytes();
        }
        if rules.is_empty() {
            by_name.remove(&acl.name);
        }
        if by_name.is_empty() {
            self.patterns.remove(&key);
        }
    }

    /// Every operation that `subject` may do on one resource. A deny wins over an allow.
    pub fn allowed(&self, subject: Subject<'_>, resource: ResourceType, name: &str) -> Operations {
        let (mut allowed, mut denied, mut has_acl) = (Operations::NONE, Operations::NONE, false);
        let literal = self.patterns.get(&(resource, false));
        let literal = [name, WILDCARD]
            .into_iter()
            .filter_map(|name| literal?.get(name));
        for rules in literal.chain(self.prefixes_of(resource, name)) {
            has_acl = true;
            for acl in matching(rules, subject) {
                if acl.is_deny {
                    denied = denied.with(acl.operation.denies());
                } else {
                    allowed = allowed.with(acl.operation.allows());
                }
            }
        }
        if !has_acl && subject.is_allowed_without_acl {
            return Operations::ALL;
        }
        allowed.without(denied)
    }

    /// Whether `subject` may do `operation` on at least one resource of a type (KIP-679).
    pub fn allows_any(
        &self,
        subject: Subject<'_>,
        resource: ResourceType,
        operation: Operation,
    ) -> bool {
        // Kafka tries this name first, which is how `allow.everyone.if.no.acl.found` takes effect.
        if self
            .allowed(subject, resource, "hardcode")
            .contains(operation)
        {
            return true;
        }
        let patterns = [false, true]
            .into_iter()
            .filter_map(|is_prefix| self.patterns.get(&(resource, is_prefix)));
        let rules = patterns.flat_map(OrdMap::values);
        let mut allows = rules
            .flat_map(|rules| matching(rules, subject))
            .filter(|acl| !acl.is_deny);
        allows.any(|acl| {
            // A deny of the exact name leaves the rest of a prefix open.
            let name = format!("{}{}", acl.name, if acl.is_prefix { "\0" } else { "" });
            self.allowed(subject, resource, &name).contains(operation)
        })
    }

    /// The rules of each prefix of `name`. Jumps back through the sorted prefixes instead of trying every length.
    fn prefixes_of<'a>(
        &'a self,
        resource: ResourceType,
        name: &'a str,
    ) -> impl Iterator<Item = &'a Rules> {
        let by_name = self.patterns.get(&(resource, true));
        let mut bound = Some(name);
        std::iter::from_fn(move || {
            loop {
                let longest = bound?;
                let (prefix, rules) = by_name?
                    .range::<_, str>((Unbounded, Included(longest)))
                    .next_back()?;
                let common = longest
                    .bytes()
                    .zip(prefix.bytes())
                    .take_while(|(a, b)| a == b)
                    .count();
                if common == prefix.len() {
                    bound = common
                        .checked_sub(1)
                        .map(|len| &name[..name.floor_char_boundary(len)]);
                    return Some(rules);
                }
                bound = Some(&name[..name.floor_char_boundary(common)]);
            }
        })
    }
}

fn of_principal<'a>(
    rules: &'a [Arc<Acl>],
    principal: &'a str,
) -> impl Iterator<Item = &'a Arc<Acl>> {
    let first = rules.partition_point(|acl| &*acl.principal < principal);
    rules
        .iter()
        .skip(first)
        .take_while(move |acl| &*acl.principal == principal)
}

fn matching<'a>(rules: &'a [Arc<Acl>], subject: Subject<'a>) -> impl Iterator<Item = &'a Arc<Acl>> {
    let groups = subject.groups.iter().map(String::as_str);
    let principals = [subject.principal, ANY_USER].into_iter().chain(groups);
    let named = principals.flat_map(move |principal| of_principal(rules, principal));
    named.filter(move |acl| {
        &*acl.host == WILDCARD
            || &*acl.host == subject.host
            || Range::parse(&acl.host).is_some_and(|range| range.contains(subject.address))
    })
}

impl FromIterator<Acl> for Acls {
    fn from_iter<I: IntoIterator<Item = Acl>>(all: I) -> Self {
        let mut acls = Self::default();
        all.into_iter().for_each(|acl| acls.insert(acl));
        acls
    }
}

impl Serialize for Acls {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}

impl<'de> Deserialize<'de> for Acls {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Vec::<Acl>::deserialize(deserializer)?.into_iter().collect())
    }
}
