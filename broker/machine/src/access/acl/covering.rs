//! The ACLs that take part in a decision, for those who have to explain it.

use std::sync::Arc;

use super::{Acl, Acls, Operation, ResourceType, WILDCARD};

impl Acls {
    /// The ACLs of all principals whose name, prefix or wildcard covers the resource.
    pub fn covering<'a>(
        &'a self,
        resource: ResourceType,
        name: &'a str,
    ) -> impl Iterator<Item = &'a Arc<Acl>> {
        let by_name = self.patterns.get(&(resource, false));
        let names = [name]
            .into_iter()
            .chain((name != WILDCARD).then_some(WILDCARD));
        let literal = names.filter_map(move |name| by_name?.get(name));
        literal
            .chain(self.prefixes_of(resource, name))
            .flat_map(|rules| rules.iter())
    }
}

impl Acl {
    /// Whether it allows or denies `operation`, also as a part of another one.
    pub fn decides(&self, operation: Operation) -> bool {
        let covered = if self.is_deny {
            self.operation.denies()
        } else {
            self.operation.allows()
        };
        covered.contains(operation)
    }
}
