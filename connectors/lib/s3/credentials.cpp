// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/s3/credentials.hpp"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <sluice/line_decoder.hpp>

namespace sluice::s3 {
namespace {

std::string environment_or(const char* name, const std::string& fallback = {}) {
  const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): the daemon does not modify its environment
  return value != nullptr && *value != '\0' ? value : fallback;
}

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

[[noreturn]] void throw_no_credentials(const std::string& reason) {
  throw ConnectorError("s3.no_credentials", "no S3 credentials: " + reason,
                       {.hint = "set credentials.access_key_id and credentials.secret_access_key, or AWS_ACCESS_KEY_ID and "
                                "AWS_SECRET_ACCESS_KEY, or fix the profile file"});
}

Credentials read_profile(const std::string& path, const std::string& profile) {
  std::error_code error;
  const std::uintmax_t size = std::filesystem::file_size(path, error);
  if (error) throw_no_credentials("cannot read " + path + ": " + error.message());
  if (size > kMiB.bytes) throw_no_credentials(path + " is larger than 1 MiB");
  std::string bytes(size, '\0');
  if (!std::ifstream(path).read(bytes.data(), static_cast<std::streamsize>(size))) throw_no_credentials(path + " is not readable");
  try {
    Credentials found = parse_profile(bytes, profile);
    if (!found.complete())
      throw_no_credentials(path + " has no profile [" + profile + "] with aws_access_key_id and aws_secret_access_key");
    return found;
  } catch (const TextError& failure) {
    throw_no_credentials(path + ": " + failure.what());
  }
}

}  // namespace

void CredentialSettings::bind(Binding<CredentialSettings>& b) {
  b.optional<std::string>("access_key_id", &CredentialSettings::access_key_id, "", "Access key ID.");
  b.optional<Secret>("secret_access_key", &CredentialSettings::secret_access_key, Secret(), "Secret access key.");
  b.optional<Secret>("session_token", &CredentialSettings::session_token, Secret(), "Session token of temporary credentials.");
  b.optional("profile", &CredentialSettings::profile, "", "Profile name. Empty means AWS_PROFILE, or `default`.");
  b.optional("file", &CredentialSettings::file, "", "Profile file. Empty means AWS_SHARED_CREDENTIALS_FILE, or ~/.aws/credentials.");
  b.path("file");
}

void CredentialSettings::validate() const {
  if (access_key_id.empty() && secret_access_key.empty() && session_token.empty()) return;
  if (!complete()) throw ConfigError("", "credentials need both access_key_id and secret_access_key");
  if (!profile.empty() || !file.empty()) throw ConfigError("", "set either an access key or a profile, not both");
}

Credentials load_credentials(const CredentialSettings& settings) {
  if (settings.complete()) return {settings.access_key_id, settings.secret_access_key, settings.session_token};
  if (settings.profile.empty() && settings.file.empty()) {
    Credentials found{environment_or("AWS_ACCESS_KEY_ID"), Secret(environment_or("AWS_SECRET_ACCESS_KEY")),
                      Secret(environment_or("AWS_SESSION_TOKEN"))};
    if (found.complete()) return found;
    if (!found.access_key_id.empty()) throw_no_credentials("AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is not");
  }
  const std::string default_file = environment_or("AWS_SHARED_CREDENTIALS_FILE", environment_or("HOME") + "/.aws/credentials");
  return read_profile(settings.file.empty() ? default_file : settings.file,
                      settings.profile.empty() ? environment_or("AWS_PROFILE", "default") : settings.profile);
}

Credentials parse_profile(std::string_view bytes, const std::string& profile) {
  std::string text = decode_text(bytes);
  std::ranges::replace(text, '\r', '\n');
  LineDecoder lines;
  lines.feed(text);
  lines.finish();
  Credentials found;
  bool selected = false;
  while (const auto decoded = lines.next()) {
    const std::string line = trimmed(decoded->text);
    if (line.starts_with('[')) {
      const std::string section = trimmed(line.substr(1, line.find(']') - 1));
      selected = section == profile || section == "profile " + profile;
    } else if (const std::size_t equals = line.find('='); selected && equals != std::string::npos) {
      std::string name = trimmed(line.substr(0, equals));
      std::ranges::transform(name, name.begin(), [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
      const std::string value = profile_value(line.substr(equals + 1));
      if (name == "aws_access_key_id") found.access_key_id = value;
      if (name == "aws_secret_access_key") found.secret_access_key = Secret(value);
      if (name == "aws_session_token") found.session_token = Secret(value);
    }
  }
  return found;
}

}  // namespace sluice::s3
