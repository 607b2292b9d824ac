//! Package verification. Each jury submission is judged like any other submission, and the result
//! is compared with its expected verdict.
//!
//! - `jury`: reads and judges one jury submission
//! - `package`: verifies a whole package, starting with its time limit
//! - `limits`: infers a time limit and computes the margins around it
//! - `inputs`: runs the input validators
//! - `outcome`: the results as clients see them
//! - `ledger`: measures the cost

pub mod inputs;
pub mod jury;
pub mod ledger;
pub mod limits;
pub mod options;
pub mod outcome;
pub mod package;
