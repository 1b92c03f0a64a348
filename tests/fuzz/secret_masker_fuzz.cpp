// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "runtime/base/secret_masker.hpp"
#include "runtime/base/url_secrets.hpp"

// The input is a secret, a NUL byte and a text. The secret must not survive masking, wherever it is put. A short one may be
// ordinary text, so it is put after its name.
// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::string secret(input.substr(0, input.find('\0')));
  const std::string text(input.substr(input.find('\0') + 1));
  sluice::SecretMasker masker(sluice::url_secrets(text));
  for (const std::string& part : sluice::url_target_secrets(text, secret)) masker.add(part);
  masker.add(secret);
  (void)masker.mask_data(text);
  const std::string planted = secret.size() > 8 ? secret : " password=" + secret + " ";
  const std::string masked = masker.mask_message(text + planted + text, /*was_cut=*/size % 2 == 0);
  if (!secret.empty() && !secret.contains('*') && masked.contains(planted)) std::abort();
  return 0;
}
