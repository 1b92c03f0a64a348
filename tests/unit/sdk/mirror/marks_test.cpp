// SPDX-License-Identifier: Apache-2.0
#include <sluice/mirror/marks.hpp>

#include <functional>
#include <utility>

#include <gtest/gtest.h>

#include <sluice/testing/test_host.hpp>

namespace sluice::mirror {
namespace {

// Runs another worker's step right after a read.
struct InterleavedNotes final : Notes {
  [[nodiscard]] Entries list(const std::string& /*key_prefix*/) const override {
    Entries read = entries;
    if (const auto step = std::exchange(after_read, nullptr)) step();
    return read;
  }
  void set(const std::string& key, std::optional<std::string> value) override {
    entries.erase(key);
    if (value) entries[key] = *value;
  }

  Entries entries;
  mutable std::function<void()> after_read;
};

TEST(Marks, AWorkerDoesNotReviveTheConditionThatAnotherHasEnded) {
  testing::TestHost host;
  const Context context(host.table());
  InterleavedNotes notes;
  Marks reader(notes, context, /*apply_truncates=*/true);
  Marks clearer(notes, context, /*apply_truncates=*/true);
  reader.add(Marks::incomplete({.source = "t"}, "a reason"));
  notes.after_read = [&] {
    clearer.clear({.source = "t"});
    clearer.before_commit();
    clearer.raise();
  };
  reader.raise();
  EXPECT_FALSE(context.lasting_condition(kIncompleteCode, "t").is_open());
}

}  // namespace
}  // namespace sluice::mirror
