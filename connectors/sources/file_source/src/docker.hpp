// SPDX-License-Identifier: Apache-2.0
// Reads what Docker stores beside a container's log. Of config.v2.json, which also has the environment, only the name, the image and
// the labels are kept.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/binding.hpp>
#include <sluice/context.hpp>

#include "posix.hpp"

namespace sluice::file_source {

class Container {
 public:
  // Throws std::runtime_error.
  explicit Container(std::string directory);

  // Follows a rename. Keeps the values of a container that was removed.
  void refresh();

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const std::string& image() const { return image_; }
  [[nodiscard]] const std::string& labels_json() const { return labels_json_; }
  // `selector` is KEY or KEY=VALUE.
  [[nodiscard]] bool has_label(const std::string& selector) const;

 private:
  std::string directory_;
  std::optional<FileStatus> read_status_;
  std::string name_;
  std::string image_;
  std::string labels_json_;
  std::map<std::string, std::string> labels_;
};

struct DockerConfig {
  bool metadata = false;
  std::vector<std::string> names;
  std::vector<std::string> labels;
  std::vector<std::string> exclude_names;
  std::vector<std::string> exclude_labels;

  static void bind(Binding<DockerConfig>& b);

  [[nodiscard]] bool is_enabled() const;
  [[nodiscard]] bool selects(const Container& container) const;
  // Whether the file, whose path has no links, may be read. Of a container's directory, that is only the log of a selected container.
  // Sets `container` if its records get the metadata. Throws std::runtime_error.
  [[nodiscard]] bool admits(const std::string& path, std::optional<Container>& container) const;
  // A warning if this is the directory of a selected container whose logging driver writes no JSON file.
  [[nodiscard]] std::optional<Condition> check_driver(const std::string& directory) const;
};

}  // namespace sluice::file_source
