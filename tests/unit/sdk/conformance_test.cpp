// SPDX-License-Identifier: Apache-2.0
// The suite holds good connectors for good, and each bad one is caught by the case that is there for it.
#include <sluice/testing/conformance.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <set>
#include <string>
#include <vector>

#include <sluice/sink.hpp>
#include <sluice/source.hpp>
#include <sluice/testing/faults.hpp>

namespace sluice::testing {
namespace {

struct NoKeys {
  static void bind(Binding<NoKeys>& /*b*/) {}
};

struct Store {
  Faults* faults = nullptr;
  std::vector<std::string> stored;
  std::string refused;

  void put(const std::vector<std::string>& payloads, const std::stop_token& stop, std::uint64_t deadline_ns) {
    faults->pass(stop, deadline_ns);
    if (std::find(payloads.begin(), payloads.end(), refused) != payloads.end()) throw RecordError("test.refused", "refused");
    stored.insert(stored.end(), payloads.begin(), payloads.end());
  }
};

enum class SinkVice : std::uint8_t {
  kNone,
  kSwallowsErrors,
  kKeepsPointers,
  kDeafToCancel,
  kGoesOnPastAFailedChunk,
  kDurableTooEarly,
  kNeverStores,
  kWaitsForItself,
  kStoresAgainAtClose,
  kTakesSilenceForSuccess,
  kHasRoomForFewRecords,
  kCutsLongRecords,
  kKeepsARevokedBuffer,
};

template <SinkVice vice>
class ViceSink final : public Sink {
 public:
  using Config = NoKeys;
  static constexpr Descriptor kDescriptor{.id = "vice_sink", .summary = "Has one vice, or none"};
  static inline Store* store = nullptr;

  ViceSink(NoKeys /*config*/, Context& context) : context_(context) {}

  void write(const Batch& batch, WriteResult& result) override {
    if constexpr (vice == SinkVice::kKeepsPointers) {
      for (std::uint32_t i = 0; i < batch.size(); ++i) kept_.push_back(batch[i].payload_or_empty());
      return result.accept_all();
    }
    if constexpr (vice == SinkVice::kDurableTooEarly || vice == SinkVice::kKeepsARevokedBuffer) {
      for (std::uint32_t i = 0; i < batch.size(); ++i) buffered_.emplace_back(batch[i].payload_or_empty());
      return vice == SinkVice::kDurableTooEarly ? result.deliver_all() : result.accept_all();
    }
    if constexpr (vice == SinkVice::kNeverStores) return result.deliver_all();
    if constexpr (vice == SinkVice::kWaitsForItself) {
      Faults itself;
      itself.hang();
      itself.pass(context_.stop());
    }
    constexpr std::uint32_t kChunk = 3;
    std::optional<TransientError> first_error;
    for (std::uint32_t from = 0; from < batch.size(); from += kChunk) {
      try {
        store_chunk(batch, result, from, std::min(kChunk, batch.size() - from), !first_error);
      } catch (const TransientError& error) {
        if (vice == SinkVice::kSwallowsErrors || (vice == SinkVice::kTakesSilenceForSuccess && error.outcome().code == "test.no_answer")) {
          result.deliver_until(std::min(from + kChunk, batch.size()));
        } else if (vice == SinkVice::kGoesOnPastAFailedChunk) {
          if (!first_error) first_error = error;
        } else {
          throw;
        }
      }
    }
    if (first_error) throw TransientError(*first_error);
  }
  void flush(FlushResult& /*result*/) override {
    std::vector<std::string> payloads(kept_.begin(), kept_.end());
    payloads.insert(payloads.end(), buffered_.begin(), buffered_.end());
    if (!payloads.empty()) store->put(payloads, context_.stop(), context_.deadline_ns());
    kept_.clear();
    buffered_.clear();
  }
  void close() override {
    if (vice == SinkVice::kStoresAgainAtClose && !last_.empty()) store->put(last_, context_.stop(), context_.deadline_ns());
  }
  void revoke(std::span<const Assignment> /*parts*/) override {
    kept_.clear();
    if (vice != SinkVice::kKeepsARevokedBuffer) buffered_.clear();
  }

 private:
  void store_chunk(const Batch& batch, WriteResult& result, std::uint32_t from, std::uint32_t count, bool counts) {
    constexpr std::uint32_t kRoom = 100;
    std::vector<std::string> payloads;
    for (std::uint32_t i = 0; i < count; ++i) {
      const std::string_view payload = batch[from + i].payload_or_empty();
      if (vice == SinkVice::kHasRoomForFewRecords && from + i >= kRoom) continue;
      payloads.emplace_back(vice == SinkVice::kCutsLongRecords ? payload.substr(0, 1 << 20) : payload);
    }
    try {
      store->put(payloads, vice == SinkVice::kDeafToCancel ? std::stop_token() : context_.stop(), context_.deadline_ns());
    } catch (const RecordError& error) {
      if (count > 1) {
        for (std::uint32_t i = 0; i < count; ++i) store_chunk(batch, result, from + i, 1, counts);
        return;
      }
      result.fail(from, error.outcome());
    }
    context_.throw_if_cancelled();
    last_ = payloads;
    if (counts) result.deliver_until(from + count);
  }

  Context& context_;
  std::vector<std::string_view> kept_;
  std::vector<std::string> buffered_;
  std::vector<std::string> last_;
};

template <SinkVice vice>
class ViceSinkSubject final : public WithFaults<SinkSubjectOf<ViceSink<vice>>> {
 public:
  ViceSinkSubject() {
    store_.faults = &this->faults_;
    ViceSink<vice>::store = &store_;
  }
  std::vector<std::string> stored() override { return store_.stored; }
  void fail_store(std::size_t n) override { this->faults_.fail(n); }
  void refuse(const std::string& payload) override { store_.refused = payload; }
  std::chrono::milliseconds reach_max() const override {
    return vice == SinkVice::kWaitsForItself ? std::chrono::milliseconds(50) : this->kReachMax;
  }

 private:
  Store store_;
};

using GoodSink = ViceSinkSubject<SinkVice::kNone>;
SLUICE_SINK_CONFORMANCE(GoodSinkConformance, GoodSink);

struct Origin {
  Faults* faults = nullptr;
  std::vector<std::string> rows;
  std::set<std::size_t> spoilt;
};

enum class SourceVice : std::uint8_t {
  kNone,
  kAdvancesInPoll,
  kLosesAPage,
  kStopsAtARow,
  kStopsAtAPage,
  kTakesAnyVersion,
  kForgetsAnOlderState,
  kLosesWhatDidNotFit,
};

// Its state is the index of the next row. In version 1 it was that of the last one.
template <SourceVice vice>
class ViceSource final : public Source {
 public:
  using Config = NoKeys;
  static constexpr Descriptor kDescriptor{.id = "vice_source", .summary = "Has one vice, or none", .state_version = 2};
  static inline Origin* origin = nullptr;

  ViceSource(NoKeys /*config*/, Context& context) : context_(context) {}

  static std::string migrate_state(std::uint32_t from_version, std::string_view state) {
    if (vice == SourceVice::kForgetsAnOlderState) return "0";
    if (from_version == 1) return std::to_string(std::stoul(std::string(state)) + 1);
    if (vice == SourceVice::kTakesAnyVersion) return std::string(state);
    throw FatalError("test.state", "a state of version " + std::to_string(from_version));
  }
  void open(std::optional<std::string_view> state) override {
    if (!state) return;
    const auto [end, error] = std::from_chars(state->data(), state->data() + state->size(), next_);
    if (error != std::errc{} || end != state->data() + state->size()) throw FatalError("test.state", "no number");
    after_ = next_;
  }
  void poll(const PollRequest& request, SourceWriter& writer) override {
    origin->faults->pass(context_);
    const std::size_t page_end = std::min(next_ + request.max_records, origin->rows.size());
    const auto spoilt = origin->spoilt.lower_bound(next_);
    if (vice == SourceVice::kLosesAPage && spoilt != origin->spoilt.end() && *spoilt < page_end) {
      next_ = page_end;
      return;
    }
    const std::size_t end = vice == SourceVice::kStopsAtAPage ? page_end : origin->rows.size();
    for (after_ = next_; after_ < end; ++after_) {
      if (!origin->spoilt.contains(after_)) {
        if (writer.append({.payload = origin->rows[after_]}) == AppendResult::kFull) {
          if (vice == SourceVice::kLosesWhatDidNotFit && writer.handed_out() < request.max_records) ++after_;
          break;
        }
      } else if (vice == SourceVice::kStopsAtARow) {
        if (writer.handed_out() == 0) throw ConnectorError("test.row", "row " + std::to_string(after_) + " cannot be read");
        break;
      }
    }
    if (writer.handed_out() > 0) writer.set_state(std::to_string(after_));
    if (vice == SourceVice::kAdvancesInPoll) next_ = after_;
  }
  void on_result(std::uint64_t /*batch_id*/, BatchResult result) override {
    if (result == BatchResult::kAcked) next_ = after_;
  }

 private:
  Context& context_;
  std::size_t next_ = 0;
  std::size_t after_ = 0;
};

template <SourceVice vice>
class ViceSourceSubject final : public WithFaults<SourceSubjectOf<ViceSource<vice>>> {
 public:
  ViceSourceSubject() {
    for (int i = 0; i < 23; ++i) origin_.rows.push_back("row " + std::to_string(i));
    origin_.faults = &this->faults_;
    ViceSource<vice>::origin = &origin_;
  }
  std::vector<std::string> rows() override { return origin_.rows; }
  void fail_request(std::size_t n) override { this->faults_.fail(n); }
  void spoil(std::size_t row) override { origin_.spoilt.insert(row); }
  std::vector<OlderState> older_states() override { return {{.version = 1, .bytes = "6", .rows = 7}}; }

 private:
  Origin origin_;
};

using GoodSource = ViceSourceSubject<SourceVice::kNone>;
SLUICE_SOURCE_CONFORMANCE(GoodSourceConformance, GoodSource);

// Two lists that are read side by side. The state of each is the index of its next row.
template <bool kKeepsOneStateForAll>
class ListsSource final : public SplitSource {
 public:
  using Config = NoKeys;
  static constexpr Descriptor kDescriptor{.id = "lists_source", .summary = "Reads lists"};
  static std::vector<std::string> rows_of(const std::string& split) {
    std::vector<std::string> rows;
    for (int i = 0; i < 12; ++i) rows.push_back(split + std::to_string(i));
    return rows;
  }

  ListsSource(NoKeys /*config*/, Context& /*context*/) {}
  void open(std::optional<std::string_view> state) override {
    if (state) throw FatalError("test.state", "it always had splits");
  }
  std::vector<std::string> splits() override { return {"b", "a"}; }
  std::unique_ptr<SplitReader> read_split(const Split& split) override {
    return std::make_unique<Reader>(*this, rows_of(std::string(split.name)), split.state ? std::stoul(std::string(*split.state)) : 0);
  }

 private:
  class Reader final : public SplitReader {
   public:
    Reader(ListsSource& source, std::vector<std::string> rows, std::size_t next) : source_(source), rows_(std::move(rows)), next_(next) {}
    void poll(const PollRequest& /*request*/, SourceWriter& writer) override {
      for (after_ = next_; after_ < rows_.size() && writer.append({.payload = rows_[after_]}) != AppendResult::kFull;) ++after_;
      if (after_ == next_) return;
      source_.newest_ = std::max(source_.newest_, after_);
      writer.set_state(std::to_string(kKeepsOneStateForAll ? source_.newest_ : after_));
    }
    void on_result(std::uint64_t /*batch_id*/, BatchResult result) override {
      if (result == BatchResult::kAcked) next_ = after_;
    }

   private:
    ListsSource& source_;
    std::vector<std::string> rows_;
    std::size_t next_;
    std::size_t after_ = 0;
  };
  std::size_t newest_ = 0;
};

template <bool kKeepsOneStateForAll>
class ListsSubject final : public SourceSubjectOf<ListsSource<kKeepsOneStateForAll>, kNoFailures | kNoHanging | kNoUnreadable> {
 public:
  std::vector<std::string> rows() override {
    std::vector<std::string> rows = ListsSource<kKeepsOneStateForAll>::rows_of("a");
    for (std::string& row : ListsSource<kKeepsOneStateForAll>::rows_of("b")) rows.push_back(std::move(row));
    return rows;
  }
};

using GoodSplitSource = ListsSubject<false>;
SLUICE_SOURCE_CONFORMANCE(GoodSplitSourceConformance, GoodSplitSource);

template <typename Subject, typename Cases>
std::set<std::string> caught(Cases cases) {
  std::set<std::string> out;
  for (const auto& one : cases_for<Subject>(cases)) {
    Subject subject;
    if (!one.run(subject).empty()) out.insert(one.name);
  }
  return out;
}
template <SinkVice vice>
std::set<std::string> caught_sink() {
  return caught<ViceSinkSubject<vice>>(sink_cases());
}
template <SourceVice vice>
std::set<std::string> caught_source() {
  return caught<ViceSourceSubject<vice>>(source_cases());
}

TEST(Conformance, CatchesASinkThatSwallowsAnError) {
  EXPECT_EQ(caught_sink<SinkVice::kSwallowsErrors>(),
            (std::set<std::string>{"LosesNothingWhereAStoreFails", "LosesNothingWhereNoAnswerComes"}));
}

TEST(Conformance, CatchesASinkThatTakesSilenceForSuccess) {
  EXPECT_EQ(caught_sink<SinkVice::kTakesSilenceForSuccess>(), std::set<std::string>{"LosesNothingWhereNoAnswerComes"});
}

TEST(Conformance, CatchesASinkThatHasNoRoomForALargeBatch) {
  EXPECT_EQ(caught_sink<SinkVice::kHasRoomForFewRecords>(), std::set<std::string>{"TakesTheLargestBatch"});
}

TEST(Conformance, CatchesASinkThatCutsALongRecord) {
  EXPECT_EQ(caught_sink<SinkVice::kCutsLongRecords>(), std::set<std::string>{"TakesTheLargestRecordOrRefusesIt"});
}

TEST(Conformance, CatchesASinkThatStoresWhatWasTakenFromIt) {
  const auto names = caught_sink<SinkVice::kKeepsARevokedBuffer>();
  EXPECT_TRUE(names.contains("StoresNothingOfAnEpochThatIsOver"));
  EXPECT_FALSE(names.contains("DeliversEveryRecordOnce"));
}

TEST(Conformance, CatchesASinkThatKeepsAPointer) {
  EXPECT_TRUE(caught_sink<SinkVice::kKeepsPointers>().contains("DeliversEveryRecordOnce"));
}

TEST(Conformance, CatchesASinkThatIgnoresACancel) {
  EXPECT_EQ(caught_sink<SinkVice::kDeafToCancel>(), std::set<std::string>{"EndsAHangingWriteAtACancel"});
}

TEST(Conformance, CatchesASinkThatGoesOnPastAFailedChunk) {
  EXPECT_EQ(caught_sink<SinkVice::kGoesOnPastAFailedChunk>(), std::set<std::string>{"LosesNothingWhereAStoreFails"});
}

TEST(Conformance, CatchesASinkThatReportsDurableTooEarly) {
  const auto names = caught_sink<SinkVice::kDurableTooEarly>();
  EXPECT_TRUE(names.contains("DeliversEveryRecordOnce"));
  EXPECT_TRUE(names.contains("BeginsAgainWithWhatWasNotDurable"));
}

TEST(Conformance, CatchesASinkThatStoresAgainAtItsClose) {
  EXPECT_EQ(caught_sink<SinkVice::kStoresAgainAtClose>(), std::set<std::string>{"StopsInOrderWithDataInFlight"});
}

TEST(Conformance, CatchesASinkThatNeverStores) {
  EXPECT_TRUE(caught_sink<SinkVice::kNeverStores>().contains("EndsAHangingWriteAtACancel"));
}

TEST(Conformance, CatchesASinkThatWaitsBeforeItsBackEnd) {
  for (const auto& one : sink_cases()) {
    if (one.name != std::string("EndsAHangingWriteAtACancel")) continue;
    ViceSinkSubject<SinkVice::kWaitsForItself> subject;
    EXPECT_EQ(one.run(subject), Findings{"no request was at the back end 50 ms after the call began"});
  }
}

TEST(Conformance, CatchesASourceThatAdvancesInPoll) {
  EXPECT_EQ(caught_source<SourceVice::kAdvancesInPoll>(), std::set<std::string>{"RepeatsWhatWasNotTaken"});
}

TEST(Conformance, CatchesASourceThatLosesAPageForOneRow) {
  EXPECT_EQ(caught_source<SourceVice::kLosesAPage>(), std::set<std::string>{"LosesNoPageForOneRow"});
}

TEST(Conformance, CatchesASourceThatTakesAStateOfAnyVersion) {
  EXPECT_EQ(caught_source<SourceVice::kTakesAnyVersion>(), std::set<std::string>{"RefusesANewerState"});
}

TEST(Conformance, CatchesASourceThatForgetsAnOlderState) {
  EXPECT_EQ(caught_source<SourceVice::kForgetsAnOlderState>(), (std::set<std::string>{"GoesOnBehindAnOlderState", "RefusesANewerState"}));
}

TEST(Conformance, CatchesASourceThatLosesWhatDidNotFitIntoAPoll) {
  EXPECT_EQ(caught_source<SourceVice::kLosesWhatDidNotFit>(), std::set<std::string>{"GoesOnWhereAPollWasFull"});
}

TEST(Conformance, CatchesASourceThatKeepsOneStateForAllSplits) {
  EXPECT_TRUE(caught<ListsSubject<true>>(source_cases()).contains("KeepsAStatePerSplit"));
}

// No case passes without judging.
class SinkWithoutABackEnd final : public SinkSubjectOf<ViceSink<SinkVice::kNone>, kNoLook | kNoFailures | kNoRefusals | kNoHanging> {};

TEST(Conformance, HasNoCaseForWhatASubjectLacks) {
  const auto cases = cases_for<SinkWithoutABackEnd>(sink_cases());
  ASSERT_EQ(cases.size(), 1U);
  EXPECT_STREQ(cases[0].name, "RefusesAConfigurationThatIsNone");
  EXPECT_EQ(cases_for<GoodSink>(sink_cases()).size(), sink_cases().size() - 3) << "it has no connection to break";
}

TEST(Conformance, NamesWhatASubjectForgotToDefine) {
  class Forgetful final : public SinkSubjectOf<ViceSink<SinkVice::kNeverStores>> {};
  Forgetful subject;
  EXPECT_EQ(sink_cases()[0].run(subject), Findings{"the subject does not define stored, and does not say that it lacks it"});
}

TEST(Conformance, CatchesASourceThatStopsAtARowThatCannotBeRead) {
  EXPECT_EQ(caught_source<SourceVice::kStopsAtARow>(), (std::set<std::string>{"LosesNoPageForOneRow", "PassesAPageWithoutAReadableRow"}));
}

TEST(Conformance, CatchesASourceThatStopsAtAPageWithoutAReadableRow) {
  EXPECT_EQ(caught_source<SourceVice::kStopsAtAPage>(), std::set<std::string>{"PassesAPageWithoutAReadableRow"});
}

}  // namespace
}  // namespace sluice::testing
