//! Security contexts: the restricted Pod Security Standard, under what `spec.template.pod` sets.

use crds::broker_cluster::{PodTemplate, UserIds};
use k8s_openapi::api::core::v1::{
    Capabilities, PodSecurityContext, SeccompProfile, SecurityContext,
};

/// User and group of the brokers' process; nothing on the image belongs to it.
const USER: i64 = 10_001;

/// A new user can write the files of the old one only after the kubelet has changed their group and
/// mode. It does so when `fsGroup` changes, so that follows the user. With a fixed `fsGroup` it has to do
/// so at every start.
pub(super) fn of_pod(template: &PodTemplate) -> PodSecurityContext {
    let given = template.security_context.clone().unwrap_or_default();
    let of_container = template.container_security_context.as_ref();
    let user = of_container
        .and_then(|c| c.run_as_user)
        .or(given.run_as_user);
    let fixed = (template.user_ids != Some(UserIds::Platform)).then_some(USER);
    let policy = match (user, given.fs_group) {
        (Some(_), Some(_)) => "Always",
        _ => "OnRootMismatch",
    };
    let seccomp = SeccompProfile {
        type_: "RuntimeDefault".to_owned(),
        localhost_profile: None,
    };
    PodSecurityContext {
        run_as_non_root: given.run_as_non_root.or(Some(true)),
        run_as_user: given.run_as_user.or(fixed),
        run_as_group: given.run_as_group.or(fixed),
        fs_group: given
            .fs_group
            .or_else(|| fixed.map(|fixed| user.unwrap_or(fixed))),
        fs_group_change_policy: (given.fs_group_change_policy).or_else(|| Some(policy.to_owned())),
        seccomp_profile: given.seccomp_profile.or(Some(seccomp)),
        ..given
    }
}

pub(super) fn of_container(template: &PodTemplate) -> SecurityContext {
    let given = template.container_security_context.clone();
    let given = given.unwrap_or_default();
    let none = Capabilities {
        drop: Some(vec!["ALL".to_owned()]),
        add: None,
    };
    SecurityContext {
        allow_privilege_escalation: given.allow_privilege_escalation.or(Some(false)),
        read_only_root_filesystem: given.read_only_root_filesystem.or(Some(true)),
        capabilities: given.capabilities.or(Some(none)),
        ..given
    }
}
