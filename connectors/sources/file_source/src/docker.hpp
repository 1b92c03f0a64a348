// SPDX-License-Identifier: Apache-2.0
// Reads what Docker stores beside a container's log. Of config.v2.json, which also has the environment, only the name, the image,
// the labels and whether it runs are kept.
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

inline constexpr std::size_t kContainerIdBytes = 64;

// Whether the path names a container's config.v2.json, or Docker's temporary copy of it.
[[nodiscard]] bool has_container_environment(const std::string& path);
// Whether the last part of the path is a container's ID.
[[nodiscard]] bool is_container_directory(std::string_view path);
// Whether the last part of the path is the name of a container's log, with or without a rotation suffix.
[[nodiscard]] bool is_container_log(std::string_view path);
[[nodiscard]] std::string log_of_container(const std::string& directory);

class Container {
 public:
  // Throws std::runtime_error.
  explicit Container(std::string directory);

  // Follows a rename or an exit. Keeps the values of a container that was removed.
  void refresh();

  [[nodiscard]] bool is_running() const { return is_running_; }
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const std::string& image() const { return image_; }
  [[nodiscard]] const std::string& labels_json() const { return labels_json_; }
  // `selector` is KEY or KEY=VALUE.
  [[nodiscard]] bool has_label(const std::string& selector) const;

 private:
  std::string directory_;
  std::optional<FileStatus> read_status_;
  bool is_running_ = false;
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
  // Whether the file, whose path has no links, may be read. A container's environment never may. With any setting, only the log of a
  // selected container may be read of its directory, and `container` is then set. Throws std::runtime_error.
  [[nodiscard]] bool admits(const std::string& path, std::optional<Container>& container) const;
  // A warning if this is the directory of a selected container whose logging driver writes no JSON file.
  [[nodiscard]] std::optional<Condition> check_driver(const std::string& directory) const;
};

}  // namespace sluice::file_source
