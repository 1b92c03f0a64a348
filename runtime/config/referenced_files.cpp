// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/referenced_files.hpp"

#include <algorithm>
#include <array>
#include <set>

#include <boost/json.hpp>

#include "codec/value/schema.hpp"
#include "core/base/checksum.hpp"
#include "runtime/base/files.hpp"
#include "runtime/config/plugin_config.hpp"
#include "runtime/config/plugin_paths.hpp"
#include "runtime/config/restrictions/allow_list.hpp"
#include "runtime/config/restrictions/restrictions.hpp"
#include "runtime/config/validate.hpp"
#include "runtime/transform/python/script_files.hpp"

namespace sluice::config {
namespace {

constexpr std::size_t kReferencedFilesMax = 1000;
// For settings that no schema declares as paths, such as librdkafka's properties.
constexpr std::array kCredentialKeyEndings{"ca_file",      "cert_file",    "key_file",          "crl_file",
                                           "ca.location",  "crl.location", "keystore.location", "certificate.location",
                                           "key.location", "keytab"};

bool is_readable_file(const std::filesystem::path& file) {
  std::error_code ignored;
  return std::filesystem::is_regular_file(file, ignored);  // reading a pipe would block, or take the plugin's input
}

class FileCollector {
 public:
  explicit FileCollector(const AllowList* allowed) : allowed_(allowed) {}

  // Returns false if the file is already known or must not be read.
  bool add(const std::string& setting, const std::filesystem::path& file) {
    if (found_.size() >= kReferencedFilesMax || (allowed_ != nullptr && check_path(*allowed_, file.string()))) return false;
    return found_.emplace(setting, file.string()).second;
  }

  void add_settings(const boost::json::value& value, const std::string& setting, const std::filesystem::path& directory) {
    if (const auto* table = value.if_object()) {
      for (const auto& member : *table) {
        const std::string key(member.key());
        if (key != "fields") add_settings(member.value(), member_path(setting, key), directory);
      }
    } else if (const auto* items = value.if_array()) {
      for (std::size_t i = 0; i < items->size(); ++i) add_settings((*items)[i], item_path(setting, i), directory);
    } else if (const auto* text = value.if_string(); text != nullptr && !text->empty()) {
      const std::filesystem::path file = directory / std::string(*text);
      if (std::ranges::any_of(kCredentialKeyEndings, [&](const char* ending) { return setting.ends_with(ending); })) add(setting, file);
      const bool is_of_plugin = setting.starts_with("plugin_config") || setting.starts_with("source") || setting.starts_with("sink");
      if (!is_of_plugin && (setting.ends_with("_format.schema") || setting.ends_with("_format.reader_schema")))
        add_schema(setting, file, file);
      if (setting.starts_with("transforms[") && setting.ends_with("].script")) add_script(setting, file);
    }
  }

  [[nodiscard]] std::vector<ReferencedFile> with_versions() const {
    std::vector<ReferencedFile> out;
    out.reserve(found_.size());
    for (const auto& [setting, path] : found_) out.push_back({setting, path, file_version(path)});
    return out;
  }

 private:
  // Protobuf resolves imports against the main file, and FlatBuffers against the including file.
  void add_schema(const std::string& setting, const std::filesystem::path& main_file, const std::filesystem::path& file) {
    if (!add(setting, file) || !is_readable_file(file)) return;
    const bool is_protobuf = main_file.extension() == ".proto";
    if (!is_protobuf && main_file.extension() != ".fbs") return;
    std::string text;
    try {
      text = format::read_schema_text(file);
    } catch (const format::FormatError&) {
      return;  // compiling the schema reports it
    }
    for (const std::string& name : imported_names(text, is_protobuf ? "import" : "include").value_or(std::vector<std::string>()))
      add_schema(setting, main_file, ((is_protobuf ? main_file : file).parent_path() / name).lexically_normal());
  }

  // The script of a definition has passed `allowed_commands`, and lies outside `allowed_paths`.
  void add_script(const std::string& setting, const std::filesystem::path& script) {
    for (const std::filesystem::path& file : transform::python_script_files(script)) found_.emplace(setting, file.string());
  }

  const AllowList* allowed_;
  std::set<std::pair<std::string, std::string>> found_;
};

}  // namespace

// The contents must not decide: closing a file drops the locks that a plugin in this process holds on it, such as SQLite's.
bool is_credential_file(const std::filesystem::path& file) {
  constexpr std::array kExtensions{".pem", ".crt", ".cer", ".cert", ".der",    ".key",      ".crl",
                                   ".p8",  ".p12", ".pfx", ".jks",  ".keytab", ".keystore", ".truststore"};
  constexpr std::array kSshKeys{"id_rsa", "id_ecdsa", "id_ed25519"};
  std::string extension = file.extension().string();
  for (char& c : extension) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return std::ranges::count(kExtensions, extension) > 0 || std::ranges::count(kSshKeys, file.filename().string()) > 0;
}

bool holds_credential(const ReferencedFile& file) {
  return file.setting == kSecretFileSetting || is_credential_file(file.path) ||
         std::ranges::any_of(kCredentialKeyEndings, [&](const char* ending) { return file.setting.ends_with(ending); });
}

std::string file_version(const std::filesystem::path& file) {
  if (!is_readable_file(file)) return {};
  const auto contents = files::read(file);
  return contents ? to_hex(xxh3_128(as_bytes(*contents))) : std::string();
}

std::vector<std::string> secret_file_paths(const Tree& tree) {
  std::vector<std::string> paths;
  if (const auto* table = tree.get<Tree::Table>()) {
    for (const TreeMember& member : *table) std::ranges::move(secret_file_paths(member.value), std::back_inserter(paths));
  } else if (const auto* items = tree.get<Tree::Array>()) {
    for (const Tree& item : *items) std::ranges::move(secret_file_paths(item), std::back_inserter(paths));
  } else if (const auto* text = tree.get<std::string>()) {
    for (const auto& [opening, ends] : {std::pair<std::string_view, std::string_view>("${file:", "}"), {"${properties:", ":}"}}) {
      for (auto at = text->find(opening); at != std::string::npos; at = text->find(opening, at + 1)) {
        const std::size_t start = at + opening.size();
        if (at == 0 || (*text)[at - 1] != '$') paths.push_back(text->substr(start, text->find_first_of(ends, start) - start));
      }
    }
  }
  return paths;
}

std::vector<ReferencedFile> referenced_files(const ConnectorConfig& config, std::string_view plugin_schema_json,
                                             const std::vector<std::string>& secret_files, const AllowList* allowed) {
  FileCollector files(allowed);
  boost::system::error_code absent;
  files.add_settings(boost::json::parse(config.plugin_config_json, absent), settings_table(config.origin), {});
  for (const auto& [setting, path] : declared_paths(config.plugin_config_json, plugin_schema_json, settings_table(config.origin))) {
    if (is_credential_file(path)) files.add(setting, path);
  }
  files.add_settings(boost::json::parse(config.transforms_json, absent), "", std::filesystem::path(config.origin.file).parent_path());
  for (const std::string& path : secret_files) files.add(std::string(kSecretFileSetting), path);
  return files.with_versions();
}

}  // namespace sluice::config
