//! Certificate policies (RFC 5280, section 6.1), as Java validates them by default.
//!
//! No particular policy is requested, so validation only needs to know whether the policy tree is
//! empty. The set of expected policies at the deepest level is enough to decide that. Unlike the
//! tree, this set cannot grow exponentially.

use std::collections::HashSet;

use rustls::CertificateError;
use x509_parser::certificate::X509Certificate;
use x509_parser::der_parser::oid;
use x509_parser::extensions::{ParsedExtension, PolicyInformation};
use x509_parser::oid_registry::Oid;

use super::constraints::is_self_issued;
use super::refusal::refused;

const ANY_POLICY: Oid<'static> = oid!(2.5.29.32.0);

/// Checks the policies of a path, which begins with the peer's certificate and omits the trust
/// anchor.
pub(super) fn check(path: &[&X509Certificate<'_>]) -> Result<(), CertificateError> {
    let mut state = PolicyState {
        expected: HashSet::from([ANY_POLICY]),
        until_policy_required: u32::MAX,
        until_mapping_inhibited: u32::MAX,
        until_any_policy_inhibited: u32::MAX,
    };
    let Some((peer, authorities)) = path.split_first() else { return Ok(()) };
    for authority in authorities.iter().rev() {
        state.narrow(authority, is_self_issued(authority))?;
        state.map(authority)?;
        state.count(authority)?;
    }
    state.narrow(peer, false)?;
    state.count(peer)?;
    if state.until_policy_required == 0 && state.expected.is_empty() {
        return Err(refused(
            "the certificate chain requires a certificate policy (requireExplicitPolicy), but its \
             certificates have no policy in common; reissue the certificate with the \
             certificatePolicies of its CA",
        ));
    }
    Ok(())
}

/// The state of the validation. Each counter is the number of certificates that may still follow
/// before its rule applies.
struct PolicyState<'a> {
    /// The policies with which the next certificate can continue the chain.
    expected: HashSet<Oid<'a>>,
    until_policy_required: u32,
    until_mapping_inhibited: u32,
    until_any_policy_inhibited: u32,
}

impl<'a> PolicyState<'a> {
    /// Restricts the expected policies to those that a certificate asserts.
    fn narrow(
        &mut self,
        certificate: &'a X509Certificate<'_>,
        is_self_issued_authority: bool,
    ) -> Result<(), CertificateError> {
        let (policies, is_critical) = asserted_policies(certificate);
        let (any, named): (Vec<_>, Vec<_>) =
            policies.iter().partition(|policy| policy.policy_id == ANY_POLICY);
        let has_qualifiers = named.iter().any(|policy| policy.policy_qualifiers.is_some());
        if is_critical && has_qualifiers && !self.expected.is_empty() {
            return Err(refused(
                "a certificate in the chain has a critical certificatePolicies extension with \
                 qualifiers, which Java also rejects; reissue that certificate with a \
                 non-critical extension",
            ));
        }
        let named = named.into_iter().map(|policy| policy.policy_id.clone());
        let expects_any = self.expected.contains(&ANY_POLICY);
        let valid = named.filter(|policy| expects_any || self.expected.contains(policy)).collect();
        if !any.is_empty() && (self.until_any_policy_inhibited > 0 || is_self_issued_authority) {
            self.expected.extend::<HashSet<_>>(valid);
        } else {
            self.expected = valid;
        }
        Ok(())
    }

    /// Replaces the policies that a CA maps to others, or drops them if mapping is inhibited.
    fn map(&mut self, authority: &'a X509Certificate<'_>) -> Result<(), CertificateError> {
        let found = authority.policy_mappings().map_err(|_| CertificateError::BadEncoding)?;
        let mappings = found.map_or(&[][..], |found| &found.value.mappings);
        let mut mapped = Vec::new();
        for mapping in mappings {
            let (from, to) = (&mapping.issuer_domain_policy, &mapping.subject_domain_policy);
            if *from == ANY_POLICY || *to == ANY_POLICY {
                return Err(refused(
                    "a CA in the certificate chain maps anyPolicy, which RFC 5280 forbids; \
                     correct the policyMappings of that CA",
                ));
            }
            if self.until_mapping_inhibited > 0 && self.expected.contains(from) {
                mapped.push(to.clone());
            }
        }
        for mapping in mappings {
            self.expected.remove(&mapping.issuer_domain_policy);
        }
        self.expected.extend(mapped);
        Ok(())
    }

    /// Advances the counters past a certificate, and applies the limits that the certificate sets.
    fn count(&mut self, certificate: &X509Certificate<'_>) -> Result<(), CertificateError> {
        let malformed = |_| CertificateError::BadEncoding;
        let limits = certificate.policy_constraints().map_err(malformed)?.map(|found| found.value);
        // Java ignores this extension unless it is critical, as RFC 5280 requires it to be.
        let any = certificate.inhibit_anypolicy().map_err(malformed)?.filter(|any| any.critical);
        let step = u32::from(!is_self_issued(certificate));
        for (counter, limit) in [
            (&mut self.until_policy_required, limits.and_then(|one| one.require_explicit_policy)),
            (&mut self.until_mapping_inhibited, limits.and_then(|one| one.inhibit_policy_mapping)),
            (&mut self.until_any_policy_inhibited, any.map(|any| any.value.skip_certs)),
        ] {
            *counter = counter.saturating_sub(step).min(limit.unwrap_or(u32::MAX));
        }
        Ok(())
    }
}

/// Returns the policies of a certificate, and whether their extension is critical.
fn asserted_policies<'a>(
    certificate: &'a X509Certificate<'_>,
) -> (&'a [PolicyInformation<'a>], bool) {
    let found = certificate.extensions().iter().find_map(|one| match one.parsed_extension() {
        ParsedExtension::CertificatePolicies(policies) => Some((&policies[..], one.critical)),
        _ => None,
    });
    found.unwrap_or_default()
}
