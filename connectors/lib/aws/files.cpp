// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/aws/files.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <sluice/line_decoder.hpp>
#include <sluice/size.hpp>

namespace sluice::aws {
namespace {

std::string trimmed(std::string_view text) {
  const std::size_t first = text.find_first_not_of(" \t");
  return first == std::string_view::npos ? "" : std::string(text.substr(first, text.find_last_not_of(" \t") - first + 1));
}

// Drops a trailing comment, pasted no-break spaces and enclosing quotes.
std::string profile_value(std::string_view text) {
  text = text.substr(0, std::min({text.find(" #"), text.find(" ;"), text.find("\t#"), text.find("\t;")}));
  std::string value(text);
  for (std::size_t at = 0; (at = value.find("\u00A0", at)) != std::string::npos;) value.replace(at, 2, "  ");
  value = trimmed(value);
  const bool quoted = value.size() >= 2 && value.front() == value.back() && (value.front() == '"' || value.front() == '\'');
  return quoted ? value.substr(1, value.size() - 2) : value;
}

std::string read_small_file(const std::string& path, const char* hint) {
  std::error_code error;
  const std::uintmax_t size = std::filesystem::file_size(path, error);
  if (error) throw CredentialError("cannot read " + path + ": " + error.message(), hint);
  if (size > kMiB.bytes) throw CredentialError(path + " is larger than 1 MiB", hint);
  std::ifstream file(path);
  if (!file) throw CredentialError(path + " is not readable", hint);
  // The file may have been replaced since its size was read.
  std::ostringstream bytes;
  bytes << file.rdbuf();
  return bytes.str();
}

constexpr const char* kProfileHint =
    "set aws.access_key_id and aws.secret_access_key, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or fix the profile file; "
    "for an EC2 instance's role, set aws.provider = \"instance\"";

Profile read_profile(const std::string& path, const std::string& name) {
  try {
    return parse_profile(read_small_file(path, kProfileHint), name);
  } catch (const TextError& failure) {
    throw CredentialError(path + ": " + failure.what(), kProfileHint);
  }
}

}  // namespace

std::string Profile::get(const std::string& name) const {
  const auto found = values.find(name);
  return found == values.end() ? "" : found->second;
}

Credentials Profile::keys() const {
  return {get("aws_access_key_id"), Secret(get("aws_secret_access_key")), Secret(get("aws_session_token"))};
}

Profile parse_profile(std::string_view bytes, const std::string& profile) {
  std::string text = decode_text(bytes);
  std::ranges::replace(text, '\r', '\n');
  LineDecoder lines;
  lines.feed(text);
  lines.finish();
  Profile found;
  std::size_t block_indent = std::string::npos;  // of a line such as "s3 =", whose indented lines concern one service
  std::string block_prefix;
  bool selected = false;
  while (const auto decoded = lines.next()) {
    const std::string line = trimmed(decoded->text);
    if (line.starts_with('[')) {
      const std::string section = trimmed(line.substr(1, line.find(']') - 1));
      selected = section == profile || (section.starts_with("profile ") && profile_value(section.substr(section.find(' '))) == profile);
      block_indent = std::string::npos;
    } else if (const std::size_t equals = line.find('='); selected && line.find_first_of("#;") != 0 && equals != std::string::npos) {
      std::string name = trimmed(line.substr(0, equals));
      std::ranges::transform(name, name.begin(), [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
      const std::size_t indent = decoded->text.find_first_not_of(" \t");
      if (indent > block_indent && !name.starts_with("aws_")) {
        found.values[block_prefix + name] = profile_value(line.substr(equals + 1));
        continue;
      }
      block_prefix = name + '.';
      const std::string value = trimmed(line.substr(equals + 1));
      block_indent = value.empty() ? indent : std::string::npos;
      found.values[name] = name == "credential_process" ? value : profile_value(line.substr(equals + 1));
    }
  }
  return found;
}

ProfileFiles::ProfileFiles(const Settings& settings, const Environment& environment)
    : selected_(settings.profile.empty() ? environment("AWS_PROFILE") : settings.profile) {
  if (selected_.empty()) selected_ = "default";
  const auto shared = [&](const char* variable, const char* standard) {
    const std::string path = environment(variable).empty() ? standard : environment(variable);
    return path.starts_with("~/") ? environment("HOME") + path.substr(1) : path;
  };
  paths_ = {settings.file};
  if (settings.file.empty())
    paths_ = {shared("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials"), shared("AWS_CONFIG_FILE", "~/.aws/config")};
}

Credentials ProfileFiles::stored_keys() const {
  try {
    return read_profile(paths_.front(), selected_).keys();
  } catch (const CredentialError&) {
    return {};
  }
}

Profile ProfileFiles::read(const std::string& name) const {
  Profile profile;
  for (const std::string& path : paths_) {
    std::error_code error;
    if (paths_.size() == 1 || std::filesystem::is_regular_file(path, error) || error == std::errc::permission_denied)
      profile.values.merge(read_profile(path, name).values);
  }
  return profile;
}

void ProfileFiles::throw_no_credentials(const std::string& name) const {
  throw CredentialError(fmt::format("there is no profile [{}] with credentials in {}", name, fmt::join(paths_, " or ")), kProfileHint);
}

Secret read_token(const std::string& path) {
  constexpr const char* kHint = "check that the token is mounted and that the daemon's user can read it";
  std::string token = read_small_file(path, kHint);
  token.erase(token.find_last_not_of(" \t\r\n") + 1);
  if (token.empty()) throw CredentialError("the token file " + path + " is empty", kHint);
  return Secret(std::move(token));
}

}  // namespace sluice::aws
