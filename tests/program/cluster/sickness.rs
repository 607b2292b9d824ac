//! Failure matrix rows in which a member is partly broken beside a healthy one. Each member has its
//! own network namespace, and each row records how long the affected submissions wait.

mod clocks;
mod drops;
mod gateways;
mod judgehosts;
mod site;
