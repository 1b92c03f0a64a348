// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/projects/project_directory.hpp"

#include <system_error>

#include "runtime/plugin/inspection/plugin_file.hpp"
#include "runtime/plugin/projects/releases.hpp"

namespace sluice::plugin {

namespace fs = std::filesystem;

std::optional<fs::path> project_entry(const fs::path& directory) {
  const fs::path project = (directory / "").lexically_normal().parent_path();
  const std::string name = project.filename().string();
  std::error_code ignored;
  // Without a pyproject.toml, the directory may be a package that another plugin imports.
  if (fs::exists(project / "pyproject.toml", ignored) && fs::exists(project / (name + ".py"), ignored)) return project / (name + ".py");
  if (fs::exists(project / "__init__.py", ignored)) return std::nullopt;
  for (const fs::path& file : {project / (name + ".so"), project / "build" / (name + ".so")}) {
    if (fs::exists(file, ignored)) return file;
  }
  return std::nullopt;
}

std::string project_packages(const fs::path& script) {
  if (!is_in_release(script) && project_entry(script.parent_path()) != script) return {};
  std::string packages;
  for (const fs::path& python : sorted_entries(script.parent_path() / ".venv/lib")) {
    for (const fs::path& entry : sorted_entries(python / "site-packages")) {
      if (entry.extension() == ".dist-info") packages += entry.stem().string() + "\n";
    }
  }
  return packages;
}

}  // namespace sluice::plugin
