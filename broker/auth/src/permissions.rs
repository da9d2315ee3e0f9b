//! The ACL checks of one client. Kafka and AMQP both check topics here, so both get the same decision.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use api::admin::java_address;
use machine::access::acl::{Operation, Operations, ResourceType, Subject};
use machine::metadata::image::Image;
use machine::metadata::security::principal_of;
use parking_lot::{Mutex, RwLock};

use super::audit::{Event, PendingChange};
use super::decision::{self, Request};
use super::{Login, Origin, Security};

/// Denials of one connection that are remembered, so that a client that retries fills no audit log.
const REPORTED_MAX: usize = 64;

pub struct Permissions {
    security: Security,
    pub origin: Origin,
    user: String,
    principal: String,
    /// `Group:NAME` for each group of the newest token.
    groups: RwLock<Arc<[String]>>,
    host: String,
    /// False without an authorizer, on an exempt listener, and for a super user.
    is_restricted: AtomicBool,
    is_allowed_without_acl: bool,
    reported: Mutex<Vec<u64>>,
}

impl Permissions {
    pub fn new(security: &Security, origin: Origin, login: &Login) -> Self {
        let acls = security.acls();
        let permissions = Self {
            security: security.clone(),
            user: login.name.clone(),
            host: java_address(origin.address.ip()),
            groups: RwLock::default(),
            is_restricted: AtomicBool::new(true),
            is_allowed_without_acl: acls.is_some_and(|acls| acls.is_allowed_without_acl),
            principal: principal_of(&login.name),
            origin,
            reported: Mutex::default(),
        };
        permissions.renew(login);
        permissions
    }

    /// Takes the groups of the same user's newer token.
    pub fn renew(&self, login: &Login) {
        *self.groups.write() = login.grants.groups.clone();
        let is_restricted = self.origin.listener.checks_acls && !self.is_above_acls();
        self.is_restricted.store(is_restricted, Ordering::Relaxed);
    }

    /// True without an authorizer, and for a super user.
    fn is_above_acls(&self) -> bool {
        let groups = self.groups.read();
        let is_own = |named: &String| *named == self.principal || groups.contains(named);
        self.security
            .acls()
            .is_none_or(|acls| acls.super_users.iter().any(is_own))
    }

    pub fn principal(&self) -> &str {
        &self.principal
    }

    /// False if every check passes.
    #[inline]
    pub fn is_restricted(&self) -> bool {
        self.is_restricted.load(Ordering::Relaxed)
    }

    /// For a client of Kafka or the registry. Without ACLs it may do everything, as in Kafka. A denial is not reported.
    #[inline]
    pub fn has(
        &self,
        image: &Image,
        operation: Operation,
        resource: ResourceType,
        name: &str,
    ) -> bool {
        let request = Request {
            operation,
            resource,
            name,
        };
        decision::is_allowed(image, self, request, || true)
    }

    /// The operations that the ACLs allow.
    pub fn allowed(&self, image: &Image, resource: ResourceType, name: &str) -> Operations {
        if !self.is_restricted() {
            return Operations::ALL;
        }
        image
            .security
            .acls
            .allowed(self.subject(&self.groups.read()), resource, name)
    }

    pub fn allows_any(&self, image: &Image, operation: Operation, resource: ResourceType) -> bool {
        !self.is_restricted()
            || image.security.acls.allows_any(
                self.subject(&self.groups.read()),
                resource,
                operation,
            )
    }

    /// For something that the client has asked for: a denial is reported.
    #[inline]
    pub fn check(
        &self,
        image: &Image,
        operation: Operation,
        resource: ResourceType,
        name: &str,
    ) -> bool {
        let is_allowed = self.has(image, operation, resource, name);
        if !is_allowed {
            self.report_denial(&format!("{operation:?}"), &format!("{resource:?}:{name}"));
        }
        is_allowed
    }

    /// Counts a denial, and writes it to the audit log unless this connection has met it before.
    pub fn report_denial(&self, operation: &str, resource: &str) {
        let mut hasher = DefaultHasher::new();
        (operation, resource).hash(&mut hasher);
        let mut reported = self.reported.lock();
        if reported.contains(&hasher.finish()) {
            return self.security.count_denial();
        }
        if reported.len() == REPORTED_MAX {
            reported.clear();
        }
        reported.push(hasher.finish());
        self.audit(Event::Denied {
            operation,
            resource,
        });
    }

    pub fn audit(&self, event: Event<'_>) {
        self.security.audit(&self.origin, &self.user, event);
    }

    pub fn begin_change(&self, operation: &str, resource: &str) -> PendingChange {
        self.security
            .begin_change(&self.origin, &self.user, operation, resource)
    }

    /// As [`Self::check`], for a change of ACLs or credentials. An exempt listener does not waive it, because the change would
    /// outlast the exemption.
    pub fn check_unexempted(
        &self,
        image: &Image,
        operation: Operation,
        resource: ResourceType,
        name: &str,
    ) -> bool {
        let is_allowed = self.is_above_acls()
            || image
                .security
                .acls
                .allowed(self.subject(&self.groups.read()), resource, name)
                .contains(operation);
        if !is_allowed {
            self.report_denial(&format!("{operation:?}"), &format!("{resource:?}:{name}"));
        }
        is_allowed
    }

    fn subject<'a>(&'a self, groups: &'a [String]) -> Subject<'a> {
        Subject {
            principal: &self.principal,
            groups,
            address: self.origin.address.ip(),
            host: &self.host,
            is_allowed_without_acl: self.is_allowed_without_acl,
        }
    }
}
