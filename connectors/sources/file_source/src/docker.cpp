// SPDX-License-Identifier: Apache-2.0
#include "docker.hpp"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <stdexcept>

#include <sluice/json_writer.hpp>

namespace sluice::file_source {
namespace {

constexpr const char* kContainerConfig = "/config.v2.json";
constexpr const char* kHostConfig = "/hostconfig.json";
constexpr const char* kDockerLogSuffix = "-json.log";
constexpr std::uint64_t kContainerConfigBytesMax = std::uint64_t{16} << 20;

bool is_container_id(std::string_view name) {
  return name.size() == kContainerIdBytes && name.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

std::string_view last_part(std::string_view path) {
  return path.substr(path.rfind('/') + 1);
}

// Other programs also name directories by a hash.
bool is_in_container_directory(std::string path) {
  for (std::size_t slash = path.rfind('/'); slash != std::string::npos; slash = path.rfind('/')) {
    path.resize(slash);
    if (is_container_directory(path) && (try_status_of_path(path + kHostConfig) || try_status_of_path(path + kContainerConfig)))
      return true;
  }
  return false;
}

// Docker replaces these files atomically. An error does not quote their content.
JsonValue read_docker_file(const std::string& path, JsonDocument& document) {
  const FileHandle file = open_for_reading(path);
  std::string text(std::min(status_of(file, path).size, kContainerConfigBytesMax), '\0');
  text.resize(read_at(file, path, text.data(), text.size(), 0));
  try {
    return document.parse(text);
  } catch (const RecordError&) {
    throw std::runtime_error(path + " is not valid JSON");
  }
}

}  // namespace

bool has_container_environment(const std::string& path) {
  if (last_part(path).find("config.v2.json") == std::string_view::npos) return false;
  const std::string directory = path.substr(0, path.rfind('/'));
  return is_container_directory(directory) || try_status_of_path(directory + kHostConfig);
}

bool is_container_directory(std::string_view path) {
  return is_container_id(last_part(path));
}

bool is_container_log(std::string_view path) {
  const std::string_view name = last_part(path);
  return is_container_id(name.substr(0, kContainerIdBytes)) && name.substr(kContainerIdBytes).starts_with(kDockerLogSuffix);
}

std::string log_of_container(const std::string& directory) {
  return fmt::format("{}/{}{}", directory, last_part(directory), kDockerLogSuffix);
}

Container::Container(std::string directory)
    : directory_(std::move(directory)), read_status_(try_status_of_path(directory_ + kContainerConfig)) {
  JsonDocument document;
  const JsonValue root = read_docker_file(directory_ + kContainerConfig, document);
  name_ = root["Name"].text();
  if (name_.starts_with('/')) name_.erase(0, 1);
  is_running_ = root["State"]["Running"].as_bool() == true;
  image_ = root["Config"]["Image"].text();
  if (name_.empty() || image_.empty()) throw std::runtime_error(directory_ + kContainerConfig + " lacks the container's name or image");
  for (const JsonValue label : root["Config"]["Labels"]) labels_.emplace(label.key(), label.text());
  JsonWriter json(labels_json_);
  json.begin_object();
  for (const auto& [key, value] : labels_) json.key(key).string(value);
  json.end_object();
}

void Container::refresh() {
  const std::optional<FileStatus> status = try_status_of_path(directory_ + kContainerConfig);
  if (!status) is_running_ = false;
  if (!status || status == read_status_) return;
  try {
    *this = Container(directory_);
  } catch (const std::runtime_error&) {
    read_status_ = status;
  }
}

bool Container::has_label(const std::string& selector) const {
  const std::size_t equals = selector.find('=');
  const auto found = labels_.find(selector.substr(0, equals));
  return found != labels_.end() && (equals == std::string::npos || found->second == selector.substr(equals + 1));
}

void DockerConfig::bind(Binding<DockerConfig>& b) {
  const Length length{.min = 0, .max = 256};
  b.optional("metadata", &DockerConfig::metadata, false,
             "Add each container's name, image and labels. In a job of edition 4, any other `docker` setting turns it on.");
  b.optional("names", &DockerConfig::names, {}, length, "Read only containers whose name matches one of these glob patterns.");
  b.optional("labels", &DockerConfig::labels, {}, length, "Read only containers that have all these labels, each `KEY` or `KEY=VALUE`.");
  b.optional("exclude_names", &DockerConfig::exclude_names, {}, length, "Skip containers whose name matches one of these patterns.");
  b.optional("exclude_labels", &DockerConfig::exclude_labels, {}, length, "Skip containers that have one of these labels.");
}

bool DockerConfig::is_enabled() const {
  return metadata || !names.empty() || !labels.empty() || !exclude_names.empty() || !exclude_labels.empty();
}

bool DockerConfig::selects(const Container& container) const {
  const auto has_name = [&](const std::string& pattern) { return ::fnmatch(pattern.c_str(), container.name().c_str(), 0) == 0; };
  const auto has_label = [&](const std::string& selector) { return container.has_label(selector); };
  return (names.empty() || std::ranges::any_of(names, has_name)) && std::ranges::all_of(labels, has_label) &&
         std::ranges::none_of(exclude_names, has_name) && std::ranges::none_of(exclude_labels, has_label);
}

bool DockerConfig::admits(const std::string& path, std::optional<Container>& container) const {
  if (has_container_environment(path)) return false;
  if (!is_enabled()) return true;
  if (!is_container_log(path)) return !is_in_container_directory(path);
  Container found(path.substr(0, path.rfind('/')));
  if (!selects(found)) return false;
  container = std::move(found);
  return true;
}

std::optional<Condition> DockerConfig::check_driver(const std::string& directory) const {
  if (!is_enabled() || !is_container_directory(directory) || try_status_of_path(log_of_container(directory))) return std::nullopt;
  try {
    JsonDocument document;
    const std::string_view driver = read_docker_file(directory + kHostConfig, document)["LogConfig"]["Type"].text();
    if (driver.empty() || driver == "json-file" || driver == "none") return std::nullopt;
    const Container container(directory);
    if (!selects(container)) return std::nullopt;
    return Condition{
        "file.docker_driver", container.name(), Severity::kWarning,
        fmt::format("the container {} is not read, because its logging driver {} writes no JSON file", container.name(), driver),
        "Recreate it with the driver json-file, or add it to `docker.exclude_names`."};
  } catch (const std::runtime_error&) {
    return std::nullopt;  // it is being created or removed, or the listing reports the directory
  }
}

}  // namespace sluice::file_source
