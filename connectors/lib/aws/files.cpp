// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/aws/files.hpp"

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

}  // namespace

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

Credentials read_profile(const std::string& path, const std::string& profile) {
  constexpr const char* kHint =
      "set aws.access_key_id and aws.secret_access_key, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or fix the profile file; "
      "for an EC2 instance's role, set aws.provider = \"instance\"";
  try {
    Credentials found = parse_profile(read_small_file(path, kHint), profile);
    if (found.complete()) return found;
  } catch (const TextError& failure) {
    throw CredentialError(path + ": " + failure.what(), kHint);
  }
  throw CredentialError(path + " has no profile [" + profile + "] with aws_access_key_id and aws_secret_access_key", kHint);
}

Secret read_token(const std::string& path) {
  constexpr const char* kHint = "check that the token is mounted and that the daemon's user can read it";
  std::string token = read_small_file(path, kHint);
  token.erase(token.find_last_not_of(" \t\r\n") + 1);
  if (token.empty()) throw CredentialError("the token file " + path + " is empty", kHint);
  return Secret(std::move(token));
}

}  // namespace sluice::aws
