//! Copies the source's ACLs, and deletes a copy when its original is gone.

use std::collections::BTreeSet;

use api::admin::{ACL_CHANGES_MAX, LinkFinding, NameFilter};
use broker_link::Reason;
use broker_link::finding::{blocker, listed, printable, warning};
use kafka_wire::ApiKey;
use kafka_wire::messages::describe_acls::{self, AclDescription, DescribeAclsResource};
use machine::access::acl::{Acl, Operation, ResourceType, WILDCARD};
use machine::metadata::command::Command;
use machine::metadata::image::Image;
use machine::metadata::link::Request;
use machine::metadata::security;

use super::{Control, Session, link_command, survey};
use crate::client::Source;

const ANY: i8 = 1;
const LITERAL: i8 = 3;
const PREFIXED: i8 = 4;
const DENY: i8 = 2;
const ALLOW: i8 = 3;

/// The ACLs to copy, and a warning about the others. The error is blocking.
pub(super) async fn wanted(
    source: &Source,
    image: &Image,
    link: &str,
    topics: &NameFilter,
) -> Result<(BTreeSet<Acl>, Vec<LinkFinding>), LinkFinding> {
    let request = describe_acls::Request {
        resource_type_filter: ANY,
        pattern_type_filter: ANY,
        operation: ANY,
        permission_type: ANY,
        ..Default::default()
    };
    let answer = survey::with_timeout(source.call_any(&request)).await;
    let answer =
        answer.and_then(|of| survey::accepted(ApiKey::DescribeAcls, of.error_code).map(|()| of));
    let response = answer.map_err(|error| match survey::is_denied(&error) {
        true => blocker(Reason::MissingRight, "", format!("ACLs are not copied: {error}. Allow the link's user Describe on the cluster.")),
        false => blocker(Reason::AclsNotCopied, "", format!("ACLs are not copied: {error}. If the source has no ACLs, turn them off in the link.")),
    })?;
    let covers = |name: &str| is_linked(image, link, topics, name);
    Ok(choose(&response.resources, &covers))
}

/// A mirror that is excluded later keeps its ACLs. Without its denies, a copied wildcard would open it.
fn is_linked(image: &Image, link: &str, topics: &NameFilter, name: &str) -> bool {
    match image.topic_names.get(name) {
        Some(id) => (image.links.mirrors.get(id)).is_some_and(|of| *of.link == *link),
        None => topics.selects(name),
    }
}

fn read(resource: &DescribeAclsResource, entry: &AclDescription) -> Option<Acl> {
    let flag =
        |number: i8, yes: i8, no: i8| (number == yes || number == no).then_some(number == yes);
    let acl = Acl {
        resource: (ResourceType::ALL.into_iter()).find(|of| *of as i8 == resource.resource_type)?,
        is_prefix: flag(resource.pattern_type, PREFIXED, LITERAL)?,
        name: resource.resource_name.as_str().into(),
        principal: entry.principal.as_str().into(),
        host: entry.host.as_str().into(),
        operation: (Operation::ALL.into_iter()).find(|of| *of as i8 == entry.operation)?,
        is_deny: flag(entry.permission_type, DENY, ALLOW)?,
    };
    acl.check().is_ok().then_some(acl)
}

/// With such a right, a user of the source could grant itself every other right here.
fn administers(acl: &Acl) -> bool {
    use Operation::{Create, Describe, DescribeConfigs, IdempotentWrite};
    let is_modest = match acl.resource {
        ResourceType::Cluster => {
            [Create, Describe, DescribeConfigs, IdempotentWrite].contains(&acl.operation)
        }
        ResourceType::User | ResourceType::DelegationToken => false,
        ResourceType::Topic | ResourceType::Group | ResourceType::TransactionalId => true,
    };
    !is_modest && !acl.is_deny
}

fn choose(
    resources: &[DescribeAclsResource],
    is_linked: &dyn Fn(&str) -> bool,
) -> (BTreeSet<Acl>, Vec<LinkFinding>) {
    let (mut wanted, mut administrative, mut unreadable) =
        (BTreeSet::new(), Vec::new(), Vec::new());
    for resource in resources {
        for entry in &resource.acls {
            match read(resource, entry) {
                None => {
                    unreadable.push(format!("{} on {}", entry.principal, resource.resource_name))
                }
                Some(acl) if administers(&acl) => administrative.push(acl.audit_text()),
                Some(acl) => {
                    let names_topic = acl.resource == ResourceType::Topic
                        && !acl.is_prefix
                        && *acl.name != *WILDCARD;
                    if !names_topic || is_linked(&acl.name) {
                        wanted.insert(acl);
                    }
                }
            }
        }
    }
    let left_out = [
        (
            administrative,
            "ACLs that administer the cluster are not copied",
        ),
        (
            unreadable,
            "ACLs with a part that Millrace does not know are not copied",
        ),
    ];
    let findings = (left_out.into_iter().filter(|(acls, _)| !acls.is_empty()))
        .map(|(acls, why)| warning(Reason::AclLeftOut, "", format!("{why}: {}.", listed(acls))));
    (wanted, findings.collect())
}

impl Control {
    pub(super) fn unenforced_acls(&self) -> Option<LinkFinding> {
        let message = "This cluster has no authorizer, so the copied ACLs have no effect. Set spec.security of the cluster.";
        (!self.has_authorizer).then(|| warning(Reason::NoAuthorizer, "", message))
    }

    /// A finding is blocking if the copy is not complete.
    pub(super) async fn copy_acls(&self, session: &Session, source: &Source) -> Vec<LinkFinding> {
        let image = self.metadata.image();
        let (wanted, mut findings) =
            match wanted(source, &image, &session.name, &session.spec.topics).await {
                Ok(wanted) => wanted,
                Err(finding) => return vec![finding],
            };
        findings.extend(self.unenforced_acls());
        if let Err(why) = self.follow_acls(session, &wanted).await {
            findings.push(blocker(
                Reason::AclsNotCopied,
                "",
                format!("ACLs are not copied: {why}."),
            ));
        }
        findings
    }

    /// An ACL is noted before it is created and until it is deleted, so a change of the controller forgets none.
    async fn follow_acls(&self, session: &Session, wanted: &BTreeSet<Acl>) -> Result<(), String> {
        let image = self.metadata.image();
        let Some(link) = image.links.by_name.get(&*session.name) else {
            return Ok(());
        };
        let present: BTreeSet<&Acl> = image.security.acls.iter().map(|acl| &**acl).collect();
        let mut added: Vec<Acl> = wanted
            .iter()
            .filter(|acl| !present.contains(acl))
            .cloned()
            .collect();
        let mut removed: Vec<Acl> = link
            .copied_acls
            .iter()
            .filter(|acl| !wanted.contains(*acl))
            .cloned()
            .collect();
        // No moment may allow what a deny forbids at the source.
        added.sort_by_key(|acl| !acl.is_deny);
        removed.sort_by_key(|acl| acl.is_deny);
        let note = |added: &[Acl], removed: &[Acl]| {
            link_command(Request::NoteAcls {
                link: session.id,
                added: added.to_vec(),
                removed: removed.to_vec(),
            })
        };
        let log = |acls: &[Acl], verb: &str| {
            for acl in acls {
                tracing::info!(link = %session.name, acl = printable(&acl.audit_text()), "link has {verb} an ACL");
            }
        };
        for acls in added.chunks(ACL_CHANGES_MAX) {
            self.submit(note(acls, &[])).await?;
            self.submit(Command::Security(security::Request::CreateAcls(
                acls.to_vec(),
            )))
            .await?;
            log(acls, "created");
        }
        for acls in removed.chunks(ACL_CHANGES_MAX) {
            self.submit(Command::Security(security::Request::DeleteAcls(
                acls.to_vec(),
            )))
            .await?;
            log(acls, "deleted");
            self.submit(note(&[], acls)).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resource(kind: ResourceType, name: &str, operation: i8) -> DescribeAclsResource {
        DescribeAclsResource {
            resource_type: kind as i8,
            resource_name: name.into(),
            pattern_type: LITERAL,
            acls: vec![AclDescription {
                principal: "User:ann".into(),
                host: "*".into(),
                operation,
                permission_type: ALLOW,
            }],
        }
    }

    #[test]
    fn rights_on_other_topics_and_on_the_cluster_stay_behind() {
        let resources = [
            resource(ResourceType::Topic, "linked", Operation::Read as i8),
            resource(ResourceType::Topic, "own", Operation::Read as i8),
            resource(ResourceType::Group, "g", Operation::Read as i8),
            resource(ResourceType::Group, "new", 99),
            resource(
                ResourceType::Cluster,
                "kafka-cluster",
                Operation::Alter as i8,
            ),
        ];
        let (wanted, findings) = choose(&resources, &|name| name == "linked");
        let names: Vec<&str> = wanted.iter().map(|acl| &*acl.name).collect();
        assert_eq!(names, ["linked", "g"]);
        assert_eq!(findings.len(), 2);
    }

    #[test]
    fn a_mirror_keeps_its_acls_when_it_is_no_longer_selected() {
        let phase = machine::metadata::link::Phase::Following;
        let member = super::super::member::Member::example("a", 1, phase);
        let (mut image, nothing) = (Image::default(), NameFilter::default());
        image.topic_names.insert(member.name, member.id);
        image.links.mirrors.insert(member.id, member.mirror);
        assert!(is_linked(&image, "l", &nothing, "a"));
        assert!(!is_linked(&image, "other", &nothing, "a"));
        assert!(!is_linked(&image, "l", &nothing, "b"));
    }
}
