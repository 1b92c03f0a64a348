// SPDX-License-Identifier: Apache-2.0
#include "runtime/definitions/history.hpp"

#include <array>
#include <exception>
#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>
#include <sluice/base64.hpp>

#include "core/base/assert.hpp"
#include "runtime/definitions/errc.hpp"

namespace sluice::definitions {
namespace json = boost::json;
namespace {

constexpr int kHistoryFormat = 1;
constexpr int kEncryptedHistoryFormat = 2;
constexpr std::size_t kVersionsMax = 10;
constexpr std::size_t kHistoryBytesMax = 250U << 10;
constexpr std::string_view kNoteComment = "# note: ";
constexpr std::string_view kJobComment = "# job: ";  // in the first line, or after the note

// Part of the stored format, because it is authenticated.
std::string purpose_of(const Version& version) {
  return fmt::format("version {} of the definition", version.number);
}

}  // namespace

std::string_view to_string(ManagedBy managed_by) {
  static constexpr std::array kNames{"file", "api", "provider"};
  return kNames.at(static_cast<std::size_t>(managed_by));
}

std::string with_note(const std::string& toml, std::string_view note) {
  return note.empty() ? toml : fmt::format("{}{}\n{}", kNoteComment, base64_encode(note), toml);
}

std::string note_of(const Version& decrypted) {
  const std::string_view line = std::string_view(decrypted.toml).substr(0, decrypted.toml.find('\n'));
  return line.starts_with(kNoteComment) ? base64_decode(line.substr(kNoteComment.size())).value_or("") : "";
}

std::string with_job(const std::string& toml, std::string_view job) {
  return job.empty() ? toml : fmt::format("{}{}\n{}", kJobComment, job, toml);
}

std::string job_of(const Version& decrypted) {
  std::string_view text = decrypted.toml;
  if (text.starts_with(kNoteComment)) text.remove_prefix(text.find('\n') + 1);
  return text.starts_with(kJobComment) ? std::string(text.substr(0, text.find('\n')).substr(kJobComment.size())) : "";
}

Result<History> decode_history(const std::string& key, const store::StoredDefinition& stored) {
  History out{.revision = stored.revision};
  if (stored.document.empty()) return out;
  try {
    const json::value document = json::parse(stored.document);
    out.is_encrypted = document.at("format") == kEncryptedHistoryFormat;
    if (!out.is_encrypted && document.at("format") != kHistoryFormat)
      return fail(sluice::Errc::kDecode, fmt::format("the definition of '{}' was stored by a newer release; upgrade this node", key));
    if (document.at("managed_by") == "provider") out.managed_by = ManagedBy::kProvider;
    for (const json::value& version : document.at("versions").as_array()) {
      out.versions.push_back({version.at("version").to_number<std::uint64_t>(), TimestampUs(version.at("stored_at_us").as_int64()),
                              version.at("rollback_of").to_number<std::uint64_t>(), std::string(version.at("toml").as_string())});
    }
  } catch (const std::exception&) {
    return fail(sluice::Errc::kDecode, fmt::format("the stored definition of '{}' is malformed", key));
  }
  return out;
}

Result<History> read_history(store::DefinitionStore& store, const std::string& key) {
  SLUICE_TRY(const auto stored, store.read_definition(key));
  return decode_history(key, stored);
}

Result<History> decrypt_history(const config::SecretKeys& keys, const std::string& key, History history) {
  if (!std::exchange(history.is_encrypted, false)) return history;
  for (Version& version : history.versions) {
    SLUICE_TRY(version.toml, keys.decrypt({key, purpose_of(version)}, version.toml));
  }
  return history;
}

Result<void> write_history(store::DefinitionStore& store, const config::SecretKeys& keys, const std::string& key, const History& history) {
  SLUICE_ASSERT(!history.is_encrypted, "a history is decrypted before it is written");
  const bool encrypts = !keys.active_id().empty();
  json::array versions;
  std::size_t bytes = 0;
  for (const Version& version : history.versions) {
    json::object row{{"version", version.number},
                     {"stored_at_us", version.stored_at.value()},
                     {"rollback_of", version.rollback_of},
                     {"toml", encrypts ? keys.encrypt({key, purpose_of(version)}, version.toml) : version.toml}};
    bytes += json::serialize(row).size();
    if (versions.size() == kVersionsMax || (!versions.empty() && bytes > kHistoryBytesMax)) break;
    versions.push_back(std::move(row));
  }
  const json::object document{{"format", encrypts ? kEncryptedHistoryFormat : kHistoryFormat},
                              {"managed_by", to_string(history.managed_by)},
                              {"versions", versions}};
  auto written = store.write_definition(key, history.revision, versions.empty() ? std::string() : json::serialize(document));
  if (!written && written.error().code() == "metadata.revision_changed")
    return fail(Errc::kVersionConflict, fmt::format("connector '{}' was changed by a concurrent request", key));
  return written;
}

}  // namespace sluice::definitions
