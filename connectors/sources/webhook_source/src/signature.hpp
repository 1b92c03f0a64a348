// SPDX-License-Identifier: Apache-2.0
// HMAC signatures of request bodies.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include <sluice/binding.hpp>

namespace sluice::webhook_source {

enum class HashAlgorithm : std::uint8_t { kSha1, kSha256, kSha512 };

constexpr auto enum_names(HashAlgorithm /*type*/) {
  return std::to_array<EnumName<HashAlgorithm>>(
      {{"sha1", HashAlgorithm::kSha1}, {"sha256", HashAlgorithm::kSha256}, {"sha512", HashAlgorithm::kSha512}});
}

struct SignatureConfig {
  std::string header{};  // empty = signatures are not checked
  Secret secret{};
  HashAlgorithm algorithm = HashAlgorithm::kSha256;

  static void bind(Binding<SignatureConfig>& b);
  void validate() const;
};

// Whether `given` is the HMAC of `body`, in hex or Base64, optionally after the name of the algorithm and "=".
[[nodiscard]] bool is_valid_signature(const SignatureConfig& config, std::string_view body, std::string_view given);

}  // namespace sluice::webhook_source
