// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace sluice {

// Replaces secrets in text with kSecretMask. Every log line, error, condition and dead letter passes through this class.
//
// It also finds a secret that a server or library has re-encoded: with percent, backslash or HTML escapes up to three levels deep, or
// inside base64 text such as a Basic credential. Not thread-safe while secrets are added.
//
// A secret that is also ordinary text is masked only where it could be the secret: see Match.
class SecretMasker {
 public:
  SecretMasker() = default;
  explicit SecretMasker(std::span<const std::string> secrets);

  // Ignores an empty or known secret.
  void add(const std::string& secret);

  // For text that people read. Also masks the start of a secret that was truncated, and any token after "Bearer ". `was_cut` says that
  // the caller has truncated the text.
  [[nodiscard]] std::string mask_message(std::string_view text, bool was_cut) const;
  // For data that programs read. Masks only whole secrets of more than 8 bytes.
  [[nodiscard]] std::string mask_data(std::string_view text) const;

 private:
  enum class Match : char {
    kAnywhere,
    kWholeWord,   // a short word or number, such as "postgres", which stays inside "postgres_sink"
    kCredential,  // a value such as "0", which is masked only after a credential's name or as a URL's password
  };
  struct Form {
    std::string text{};
    std::size_t secret_bytes = 0;
    std::size_t prefix_bytes_min = 0;  // a prefix of this length is masked wherever it occurs
    bool is_base64 = false;
    Match match = Match::kAnywhere;
  };
  enum class Mode : char { kData, kMessage, kCutMessage };

  [[nodiscard]] static Match match_of(std::string_view secret);
  void add_forms(std::string_view secret);
  [[nodiscard]] std::string mask(std::string_view text, Mode mode) const;
  [[nodiscard]] std::vector<bool> find_secrets(std::string_view text, Mode mode) const;

  std::set<std::string> known_;
  std::vector<Form> forms_;
};

}  // namespace sluice
