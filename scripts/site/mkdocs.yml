# SPDX-License-Identifier: Apache-2.0
# The site's settings. scripts/site.sh adds the pages and the navigation.
site_name: Sluice
site_description: Moves records between systems without losing them.
copyright: Apache-2.0
strict: true

theme:
  name: material
  font: false
  logo: assets/icon.svg
  favicon: assets/icon.svg
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: white
      accent: blue
      toggle: {icon: material/weather-night, name: Switch to dark mode}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: black
      accent: blue
      toggle: {icon: material/weather-sunny, name: Switch to light mode}
  features: [content.code.copy, navigation.footer, navigation.sections, navigation.tabs, search.highlight]

extra_css: [assets/site.css]
extra:
  polyfills: [assets/iframe-worker.js]

plugins:
  - search: {separator: '[\s\-.,:;=/()\[\]<>"]+'}
  - offline

# Pages are written in GitHub's dialect, so that they also read well in the repository.
markdown_extensions:
  - md_in_html
  - mdx_truly_sane_lists
  - pymdownx.highlight: {line_spans: __line}
  - pymdownx.quotes: {callouts: true}
  - pymdownx.superfences
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}

exclude_docs: "!*"
validation:
  absolute_links: warn
  anchors: warn
  unrecognized_links: warn
  # The navigation is made from existing files, but MkDocs takes a shortcut's address for a missing one.
  nav: {not_found: info}
