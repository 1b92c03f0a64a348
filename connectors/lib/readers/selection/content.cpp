// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/selection/content.hpp"

#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace sluice::readers {
namespace {

constexpr std::size_t kDigestBlockBytes = 64 << 10;

}  // namespace

bool is_compressed(const SurveyInput& input) {
  return input.size > 0 && includes(input.compression, compression_of_content(input.read(0, std::min<std::uint64_t>(input.size, 64))));
}

void read_content(const SurveyInput& input, std::uint64_t offset, const std::function<bool(std::string_view)>& take) {
  if (!is_compressed(input)) {
    for (bool wants_more = true; wants_more && offset < input.size;) {
      const std::string_view chunk = input.read(offset, input.size - offset);
      offset += chunk.size();
      wants_more = take(chunk);
    }
    return;
  }
  InputBytes bytes(input);
  for (std::string_view chunk = bytes.next(); !chunk.empty(); chunk = bytes.next()) {
    const std::size_t skipped = std::min<std::uint64_t>(offset, chunk.size());
    offset -= skipped;
    if (skipped < chunk.size() && !take(chunk.substr(skipped))) return;
  }
}

std::string content_at(const SurveyInput& input, std::uint64_t offset, std::size_t count) {
  std::string bytes;
  read_content(input, offset, [&](std::string_view chunk) { return bytes.append(chunk.substr(0, count - bytes.size())).size() < count; });
  return bytes;
}

void ContentDigest::add_block(std::string_view block) {
  previous_ = std::exchange(last_, {last_.offset + block.size(), XXH3_64bits_withSeed(block.data(), block.size(), last_.seed)});
}

void ContentDigest::add(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::string_view part = bytes.substr(0, kDigestBlockBytes - partial_.size());
    bytes.remove_prefix(part.size());
    if (part.size() == kDigestBlockBytes) {
      add_block(part);
    } else if (partial_.append(part).size() == kDigestBlockBytes) {
      add_block(partial_);
      partial_.clear();
    }
  }
}

std::uint64_t ContentDigest::value() const {
  return XXH3_64bits_withSeed(partial_.data(), partial_.size(), last_.seed);
}

ContentDigest digest_of_start(const SurveyInput& input, std::uint64_t limit) {
  ContentDigest digest;
  read_content(input, 0, [&](std::string_view chunk) {
    digest.add(chunk.substr(0, std::min<std::uint64_t>(limit - digest.size(), chunk.size())));
    return digest.size() < limit;
  });
  return digest;
}

}  // namespace sluice::readers
