//! Translations of the headings that TeX statements expect from their document class.

/// Each language code with its words for input, output, interaction and figure.
const WORDS: [(&str, [&str; 4]); 9] = [
    ("en", ["Input", "Output", "Interaction", "Figure"]),
    ("da", ["Indlæsning", "Udskrift", "Interaktion", "Figur"]),
    ("de", ["Eingabe", "Ausgabe", "Interaktion", "Abbildung"]),
    ("es", ["Entrada", "Salida", "Interacción", "Figura"]),
    ("fr", ["Entrée", "Sortie", "Interaction", "Figure"]),
    ("is", ["Inntak", "Úttak", "Gagnvirkni", "Mynd"]),
    ("nl", ["Invoer", "Uitvoer", "Interactie", "Figuur"]),
    ("pt", ["Entrada", "Saída", "Interação", "Figura"]),
    ("sv", ["Indata", "Utdata", "Interaktion", "Figur"]),
];

pub(crate) fn of(language: &str) -> [&'static str; 4] {
    WORDS
        .iter()
        .find(|it| language.split('-').next() == Some(it.0))
        .unwrap_or(&WORDS[0])
        .1
}
