//! `DescribeAcls`, `CreateAcls` and `DeleteAcls`.

mod wire;

use std::collections::BTreeMap;

use kafka_wire::messages::{
    create_acls::{self, AclCreationResult},
    delete_acls::{self, DeleteAclsFilterResult, DeleteAclsMatchingAcl},
    describe_acls::{self, AclDescription, DescribeAclsResource},
};
use kafka_wire::{ErrorCode, Str, Versions};
use machine::access::acl::Acl;
use machine::metadata::security::Request;

use super::dispatch::{Answer, Call, Serve};
use super::topics::Failure;

const OFFERED: Versions = Versions::new(0, 3);
/// Kafka's bound on the ACLs that one request creates or deletes.
const CHANGES_MAX: usize = 10_000;
/// Pairs of a filter and an ACL that one request may have compared.
const COMPARISONS_MAX: usize = 100_000_000;
/// ACLs in one metadata command, which must fit a file of the write-ahead log.
const ACLS_PER_COMMAND: usize = api::admin::ACL_CHANGES_MAX;

impl Serve for describe_acls::Request {
    const OFFERED: Versions = OFFERED;

    async fn serve(self, call: Call) -> Answer<Self::Response> {
        let (image, enabled) = (call.front.metadata.image(), check_enabled(&call));
        let filter = wire::described(&self).filter(|_| enabled.is_ok());
        if filter.is_none() && enabled.is_ok() {
            return Answer::Close;
        }
        let mut resources: BTreeMap<_, Vec<AclDescription>> = BTreeMap::new();
        for acl in image
            .security
            .acls
            .iter()
            .filter(|acl| filter.as_ref().is_some_and(|filter| filter.matches(acl)))
        {
            resources
                .entry((acl.resource as i8, &*acl.name, wire::pattern_type(acl)))
                .or_default()
                .push(AclDescription {
                    principal: Str::from(&*acl.principal),
                    host: Str::from(&*acl.host),
                    operation: acl.operation as i8,
                    permission_type: wire::permission_type(acl),
                });
        }
        let resources = resources
            .into_iter()
            .map(
                |((resource_type, name, pattern_type), acls)| DescribeAclsResource {
                    resource_type,
                    resource_name: Str::from(name),
                    pattern_type,
                    acls,
                },
            );
        let (error_code, error_message) = Failure::told(enabled.as_ref().err());
        describe_acls::Response {
            error_code,
            error_message,
            resources: resources.collect(),
            ..Default::default()
        }
        .into()
    }
}

impl Serve for create_acls::Request {
    const OFFERED: Versions = OFFERED;

    async fn serve(self, call: Call) -> Answer<Self::Response> {
        let read: Vec<Result<Acl, Failure>> = self.creations.iter().map(wire::created).collect();
        let valid: Vec<Acl> = read.iter().flatten().cloned().collect();
        let created = match check_enabled(&call).and_then(|()| check_size(read.len())) {
            Ok(()) => change(&call, "CreateAcls", &valid, Request::CreateAcls).await,
            refused => refused,
        };
        let results = read.iter().map(|acl| {
            let (error_code, error_message) =
                Failure::told(created.as_ref().err().or_else(|| acl.as_ref().err()));
            AclCreationResult {
                error_code,
                error_message,
            }
        });
        create_acls::Response {
            results: results.collect(),
            ..Default::default()
        }
        .into()
    }
}

impl Serve for delete_acls::Request {
    const OFFERED: Versions = OFFERED;

    async fn serve(self, call: Call) -> Answer<Self::Response> {
        let deleted = delete(&call, &self.filters).await;
        let (error_code, error_message) = Failure::told(deleted.as_ref().err());
        let mut matched = deleted.unwrap_or_default().into_iter();
        let results = self.filters.iter().map(|_| DeleteAclsFilterResult {
            error_code,
            error_message: error_message.clone(),
            matching_acls: matched
                .next()
                .unwrap_or_default()
                .iter()
                .map(matching)
                .collect(),
        });
        delete_acls::Response {
            filter_results: results.collect(),
            ..Default::default()
        }
        .into()
    }
}

/// The ACLs that each filter has matched.
async fn delete(
    call: &Call,
    filters: &[delete_acls::DeleteAclsFilter],
) -> Result<Vec<Vec<Acl>>, Failure> {
    check_enabled(call)?;
    // An ACL that another broker has just created must not be missed.
    call.front.metadata.catch_up().await?;
    let image = call.front.metadata.image();
    if filters.len().saturating_mul(image.security.acls.len()) > COMPARISONS_MAX {
        return Err(Failure::new(
            ErrorCode::InvalidRequest,
            "Too many filters for so many ACLs: send fewer at a time.",
        ));
    }
    let (mut matched, mut count) = (Vec::new(), 0);
    for filter in filters {
        let filter = wire::deleted(filter).ok_or_else(|| {
            Failure::new(
                ErrorCode::InvalidRequest,
                "Filters contain UNKNOWN elements.",
            )
        })?;
        let acls = image.security.acls.iter().filter(|acl| filter.matches(acl));
        let acls: Vec<Acl> = acls
            .take(CHANGES_MAX + 1)
            .map(|acl| Acl::clone(acl))
            .collect();
        count += acls.len();
        check_size(count)?;
        matched.push(acls);
        tokio::task::yield_now().await;
    }
    change(call, "DeleteAcls", &matched.concat(), Request::DeleteAcls).await?;
    // A repeated deletion matches no ACL, and submits no command.
    call.front.metadata.confirm_image().await?;
    Ok(matched)
}

async fn change(
    call: &Call,
    operation: &str,
    acls: &[Acl],
    request: fn(Vec<Acl>) -> Request,
) -> Result<(), Failure> {
    for acls in acls.chunks(ACLS_PER_COMMAND) {
        let permissions = &call.client.session.permissions;
        let audited: Vec<_> = acls
            .iter()
            .map(|acl| permissions.begin_change(operation, &acl.audit_text()))
            .collect();
        let changed = call.change_access(request(acls.to_vec())).await;
        audited
            .into_iter()
            .for_each(|line| line.finish(Failure::outcome(&changed)));
        changed?;
    }
    Ok(())
}

fn matching(acl: &Acl) -> DeleteAclsMatchingAcl {
    DeleteAclsMatchingAcl {
        error_code: ErrorCode::None.code(),
        error_message: None,
        resource_type: acl.resource as i8,
        resource_name: Str::from(&*acl.name),
        pattern_type: wire::pattern_type(acl),
        principal: Str::from(&*acl.principal),
        host: Str::from(&*acl.host),
        operation: acl.operation as i8,
        permission_type: wire::permission_type(acl),
    }
}

fn check_enabled(call: &Call) -> Result<(), Failure> {
    if call.front.security.has_authorizer() {
        return Ok(());
    }
    Err(Failure::new(
        ErrorCode::SecurityDisabled,
        "No Authorizer is configured.",
    ))
}

fn check_size(changes: usize) -> Result<(), Failure> {
    if changes <= CHANGES_MAX {
        return Ok(());
    }
    Err(Failure::new(
        ErrorCode::InvalidRequest,
        format!("One request changes at most {CHANGES_MAX} ACLs."),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{self, Client};

    #[tokio::test]
    async fn every_acl_request_is_told_that_there_is_no_authorizer() {
        let server = testing::serve("").await;
        let mut client = Client::connect(&server).await;
        let told = (54, Some(Str::from_static("No Authorizer is configured.")));
        let described = client.call(3, &describe_acls::Request::default()).await;
        assert_eq!((described.error_code, described.error_message), told);
        let request = create_acls::Request {
            creations: vec![create_acls::AclCreation::default(); 2],
        };
        for result in client.call(3, &request).await.results {
            assert_eq!((result.error_code, result.error_message), told);
        }
        let request = delete_acls::Request {
            filters: vec![delete_acls::DeleteAclsFilter::default(); 2],
        };
        let deleted = client.call(3, &request).await.filter_results;
        assert_eq!(deleted.len(), 2);
        for result in deleted {
            assert_eq!((result.error_code, result.error_message), told);
        }
    }
}
