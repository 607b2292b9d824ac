//! Converts problem statements to sanitised HTML with MathML, which browsers display without
//! scripts, and collects their samples and attachments.
//!
//! **Invariants**: Only the statement's directory, the samples and the attachments are read. No
//! program is started. The HTML contains no scripts, no `style`, no external images and no comments
//! of the source. Everything that could not be converted is reported.

#![forbid(unsafe_code)]

mod budget;
mod comments;
mod converters;
mod directory;
mod downloads;
mod examples;
mod figures;
mod formulas;
mod html;
mod markdown;
mod patterns;
mod prose;
mod rendering;
mod samples;
mod tex;
mod web_page;
mod words;

pub use comments::public_source;
pub use converters::{ConvertFn, Converter, ConverterError, ConverterJob, ConverterOutput};
pub use directory::{LinkedFile, LinkedFileContent};
pub use downloads::{Downloads, PackageFile};
pub use prose::prose_to_html;
pub use rendering::{RenderedContent, Statements};
pub use samples::Sample;
