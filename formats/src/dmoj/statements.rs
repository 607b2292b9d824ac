//! Imports a statement that is kept beside `init.yml`. DMOJ itself has it only on its site.

use crate::model::{Content, NamedFile, Problem, Statement};
use crate::nodes::Result;
use crate::source::ProblemDir;

/// The names of a statement without the extension, in the order of preference.
const STEMS: [&str; 3] = ["statement", "problem", "description"];
const IMAGES: [&str; 6] = ["png", "jpg", "jpeg", "gif", "webp", "svg"];
/// The statement is searched for the name of each image.
const MAX_SEARCHED_BYTES: usize = 1 << 30;

pub(super) fn read(source: &ProblemDir, problem: &mut Problem) -> Result<()> {
    // It also applies to a statement that is copied from the site later.
    let notation = NamedFile::new("notation.txt", Content::from_bytes("dmoj\n"));
    problem.statement_files.push(notation);
    let files = source.files("")?;
    for extension in ["md", "pdf"] {
        let find = |stem: &&str| {
            let name = format!("{stem}.{extension}");
            files.iter().find(|it| it.name.eq_ignore_ascii_case(&name))
        };
        let Some(file) = STEMS.iter().find_map(find) else {
            continue;
        };
        if extension == "md" {
            let text = source.text_of(&file.content)?;
            let mut images = source.files_below("")?;
            images.retain(|it| is_image(&it.name));
            let max = MAX_SEARCHED_BYTES / text.len().max(1);
            if images.len() > max {
                let what = "images beside a statement of this length";
                return Err(source.limit_error("", what, max as u64));
            }
            images.retain(|it| text.contains(&it.name));
            problem.statement_files.extend(images);
        }
        problem.statements.push(Statement {
            language: "en".to_owned(),
            extension,
            content: file.content.clone(),
        });
    }
    Ok(())
}

fn is_image(name: &str) -> bool {
    let extension = name.rsplit('.').next().unwrap_or_default();
    IMAGES.contains(&extension.to_ascii_lowercase().as_str())
}
