reference_experiment: 1
name: refloated-elections
title: Raft Refloated
source: "H. Howard, M. Schwarzkopf, A. Madhavapeddy and J. Crowcroft, Raft Refloated: Do We Have Consensus?, 2015; percentiles of the published trials"
notes: |-
  The original results come from another simulator, with 1,000 trials per case. The paper does not
  give its latency. A round trip of 7 ms with four of five servers up fits every range except the
  narrowest.

  In that range, the timeouts differ by less than the message latency, so no server wins until random
  differences add up to that latency. This takes five times as long in Faultline, so 150–151 ms fails.
  The paper does not say what else affected its timers.

  With `fixed`, candidates wait 23 to 46 ms before retrying. With `expo`, the wait doubles whenever
  half of the other servers reject the candidate. `combo` does both. All three use timeouts of 150 to
  155 ms, and only their ranking is compared.
scenario: ../../../scenarios/papers/refloated-election.yaml
elections: 5000
gate: {ks: 10%}
cases:
  - name: 12–24 ms
    set: {cluster.raft.election_timeout: 12ms..24ms, cluster.raft.heartbeat: 6000us, faults.0.every: {uniform: [1s, 1006000us]}}
    gate: {median: 25%}
    published:
      mean: 36124us
      quantiles: {
        1%: 13ms, 2%: 15ms, 3%: 15ms, 4%: 15ms, 5%: 16ms, 6%: 16ms, 7%: 16ms, 8%: 17ms, 9%: 17ms, 10%: 17ms, 11%: 17ms,
        12%: 18ms, 13%: 18ms, 14%: 18ms, 15%: 18ms, 16%: 18ms, 17%: 19ms, 18%: 19ms, 19%: 19ms, 20%: 19ms, 21%: 19ms, 22%: 20ms,
        23%: 20ms, 24%: 20ms, 25%: 20ms, 26%: 20ms, 27%: 21ms, 28%: 21ms, 29%: 21ms, 30%: 21ms, 31%: 21ms, 32%: 22ms, 33%: 22ms,
        34%: 22ms, 35%: 22ms, 36%: 22ms, 37%: 23ms, 38%: 23ms, 39%: 23ms, 40%: 23ms, 41%: 24ms, 42%: 24ms, 43%: 24ms, 44%: 25ms,
        45%: 25ms, 46%: 25ms, 47%: 26ms, 48%: 26ms, 49%: 27ms, 50%: 28ms, 51%: 28ms, 52%: 29ms, 53%: 30ms, 54%: 31ms, 55%: 32ms,
        56%: 33ms, 57%: 33ms, 58%: 35ms, 59%: 35ms, 60%: 36ms, 61%: 37ms, 62%: 38ms, 63%: 38ms, 64%: 39ms, 65%: 39ms, 66%: 40ms,
        67%: 40ms, 68%: 41ms, 69%: 42ms, 70%: 42ms, 71%: 43ms, 72%: 44ms, 73%: 45ms, 74%: 45ms, 75%: 46ms, 76%: 47ms, 77%: 48ms,
        78%: 49ms, 79%: 50ms, 80%: 51ms, 81%: 53ms, 82%: 54ms, 83%: 55ms, 84%: 56ms, 85%: 57ms, 86%: 58ms, 87%: 59ms, 88%: 60ms,
        89%: 62ms, 90%: 64ms, 91%: 68ms, 92%: 70ms, 93%: 72ms, 94%: 74ms, 95%: 77ms, 96%: 81ms, 97%: 90ms, 98%: 97ms, 99%: 111ms}
  - name: 25–50 ms
    set: {cluster.raft.election_timeout: 25ms..50ms, cluster.raft.heartbeat: 12500us, faults.0.every: {uniform: [1s, 1012500us]}}
    published:
      mean: 39966us
      quantiles: {
        1%: 22ms, 2%: 22ms, 3%: 23ms, 4%: 24ms, 5%: 24ms, 6%: 25ms, 7%: 25ms, 8%: 26ms, 9%: 26ms, 10%: 26ms, 11%: 27ms,
        12%: 27ms, 13%: 27ms, 14%: 27ms, 15%: 28ms, 16%: 28ms, 17%: 28ms, 18%: 28ms, 19%: 28ms, 20%: 29ms, 21%: 29ms, 22%: 29ms,
        23%: 29ms, 24%: 29ms, 25%: 30ms, 26%: 30ms, 27%: 30ms, 28%: 30ms, 29%: 30ms, 30%: 31ms, 31%: 31ms, 32%: 31ms, 33%: 31ms,
        34%: 31ms, 35%: 32ms, 36%: 32ms, 37%: 32ms, 38%: 32ms, 39%: 32ms, 40%: 33ms, 41%: 33ms, 42%: 33ms, 43%: 33ms, 44%: 33ms,
        45%: 33ms, 46%: 34ms, 47%: 34ms, 48%: 34ms, 49%: 34ms, 50%: 34ms, 51%: 35ms, 52%: 35ms, 53%: 35ms, 54%: 35ms, 55%: 35ms,
        56%: 35ms, 57%: 36ms, 58%: 36ms, 59%: 36ms, 60%: 36ms, 61%: 36ms, 62%: 37ms, 63%: 37ms, 64%: 37ms, 65%: 38ms, 66%: 38ms,
        67%: 38ms, 68%: 38ms, 69%: 38ms, 70%: 39ms, 71%: 39ms, 72%: 39ms, 73%: 40ms, 74%: 40ms, 75%: 40ms, 76%: 41ms, 77%: 41ms,
        78%: 41ms, 79%: 42ms, 80%: 42ms, 81%: 43ms, 82%: 43ms, 83%: 44ms, 84%: 46ms, 85%: 46ms, 86%: 48ms, 87%: 51ms, 88%: 57ms,
        89%: 61ms, 90%: 65ms, 91%: 69ms, 92%: 72ms, 93%: 76ms, 94%: 80ms, 95%: 83ms, 96%: 86ms, 97%: 96ms, 98%: 107ms, 99%: 114ms}
  - name: 50–100 ms
    set: {cluster.raft.election_timeout: 50ms..100ms, cluster.raft.heartbeat: 25000us, faults.0.every: {uniform: [1s, 1025000us]}}
    published:
      mean: 60823us
      quantiles: {
        1%: 33ms, 2%: 35ms, 3%: 36ms, 4%: 38ms, 5%: 39ms, 6%: 39ms, 7%: 41ms, 8%: 42ms, 9%: 42ms, 10%: 43ms, 11%: 44ms,
        12%: 44ms, 13%: 45ms, 14%: 45ms, 15%: 45ms, 16%: 46ms, 17%: 46ms, 18%: 47ms, 19%: 47ms, 20%: 48ms, 21%: 48ms, 22%: 48ms,
        23%: 49ms, 24%: 49ms, 25%: 49ms, 26%: 50ms, 27%: 50ms, 28%: 50ms, 29%: 50ms, 30%: 51ms, 31%: 51ms, 32%: 51ms, 33%: 52ms,
        34%: 52ms, 35%: 52ms, 36%: 53ms, 37%: 53ms, 38%: 54ms, 39%: 54ms, 40%: 54ms, 41%: 54ms, 42%: 55ms, 43%: 55ms, 44%: 56ms,
        45%: 56ms, 46%: 56ms, 47%: 56ms, 48%: 57ms, 49%: 57ms, 50%: 57ms, 51%: 57ms, 52%: 58ms, 53%: 58ms, 54%: 58ms, 55%: 59ms,
        56%: 59ms, 57%: 59ms, 58%: 60ms, 59%: 60ms, 60%: 60ms, 61%: 60ms, 62%: 61ms, 63%: 61ms, 64%: 61ms, 65%: 62ms, 66%: 62ms,
        67%: 62ms, 68%: 63ms, 69%: 63ms, 70%: 64ms, 71%: 64ms, 72%: 64ms, 73%: 65ms, 74%: 65ms, 75%: 66ms, 76%: 66ms, 77%: 67ms,
        78%: 67ms, 79%: 68ms, 80%: 68ms, 81%: 69ms, 82%: 69ms, 83%: 70ms, 84%: 70ms, 85%: 71ms, 86%: 71ms, 87%: 72ms, 88%: 73ms,
        89%: 74ms, 90%: 75ms, 91%: 76ms, 92%: 78ms, 93%: 80ms, 94%: 82ms, 95%: 85ms, 96%: 110ms, 97%: 124ms, 98%: 143ms, 99%: 170ms}
  - name: 100–200 ms
    set: {cluster.raft.election_timeout: 100ms..200ms, cluster.raft.heartbeat: 50000us, faults.0.every: {uniform: [1s, 1050000us]}}
    published:
      mean: 108463us
      quantiles: {
        1%: 65ms, 2%: 67ms, 3%: 69ms, 4%: 70ms, 5%: 71ms, 6%: 73ms, 7%: 74ms, 8%: 75ms, 9%: 76ms, 10%: 78ms, 11%: 78ms,
        12%: 79ms, 13%: 80ms, 14%: 82ms, 15%: 82ms, 16%: 83ms, 17%: 84ms, 18%: 85ms, 19%: 85ms, 20%: 86ms, 21%: 87ms, 22%: 87ms,
        23%: 88ms, 24%: 89ms, 25%: 90ms, 26%: 90ms, 27%: 91ms, 28%: 92ms, 29%: 93ms, 30%: 93ms, 31%: 94ms, 32%: 95ms, 33%: 96ms,
        34%: 96ms, 35%: 97ms, 36%: 97ms, 37%: 98ms, 38%: 99ms, 39%: 99ms, 40%: 99ms, 41%: 100ms, 42%: 100ms, 43%: 101ms, 44%: 101ms,
        45%: 102ms, 46%: 103ms, 47%: 104ms, 48%: 104ms, 49%: 105ms, 50%: 106ms, 51%: 106ms, 52%: 107ms, 53%: 107ms, 54%: 108ms, 55%: 108ms,
        56%: 109ms, 57%: 109ms, 58%: 110ms, 59%: 110ms, 60%: 111ms, 61%: 111ms, 62%: 112ms, 63%: 112ms, 64%: 113ms, 65%: 113ms, 66%: 114ms,
        67%: 115ms, 68%: 115ms, 69%: 116ms, 70%: 117ms, 71%: 118ms, 72%: 119ms, 73%: 120ms, 74%: 121ms, 75%: 122ms, 76%: 123ms, 77%: 123ms,
        78%: 124ms, 79%: 125ms, 80%: 126ms, 81%: 128ms, 82%: 128ms, 83%: 130ms, 84%: 131ms, 85%: 133ms, 86%: 134ms, 87%: 135ms, 88%: 136ms,
        89%: 138ms, 90%: 139ms, 91%: 140ms, 92%: 143ms, 93%: 145ms, 94%: 147ms, 95%: 149ms, 96%: 152ms, 97%: 156ms, 98%: 168ms, 99%: 212ms}
  - name: 150–151 ms
    set: {cluster.raft.election_timeout: 150ms..151ms, cluster.raft.heartbeat: 75000us, faults.0.every: {uniform: [1s, 1075000us]}}
    published:
      mean: 2116964us
      quantiles: {
        1%: 240ms, 2%: 285ms, 3%: 399ms, 4%: 446ms, 5%: 570ms, 6%: 592ms, 7%: 609ms, 8%: 701ms, 9%: 716ms, 10%: 738ms, 11%: 763ms,
        12%: 849ms, 13%: 864ms, 14%: 877ms, 15%: 896ms, 16%: 909ms, 17%: 999ms, 18%: 1013ms, 19%: 1020ms, 20%: 1029ms, 21%: 1043ms, 22%: 1052ms,
        23%: 1064ms, 24%: 1153ms, 25%: 1163ms, 26%: 1170ms, 27%: 1182ms, 28%: 1198ms, 29%: 1214ms, 30%: 1299ms, 31%: 1312ms, 32%: 1324ms, 33%: 1340ms,
        34%: 1355ms, 35%: 1444ms, 36%: 1458ms, 37%: 1466ms, 38%: 1478ms, 39%: 1488ms, 40%: 1500ms, 41%: 1519ms, 42%: 1607ms, 43%: 1624ms, 44%: 1634ms,
        45%: 1646ms, 46%: 1657ms, 47%: 1745ms, 48%: 1758ms, 49%: 1764ms, 50%: 1777ms, 51%: 1789ms, 52%: 1804ms, 53%: 1816ms, 54%: 1902ms, 55%: 1918ms,
        56%: 1932ms, 57%: 1953ms, 58%: 1964ms, 59%: 2054ms, 60%: 2074ms, 61%: 2084ms, 62%: 2103ms, 63%: 2116ms, 64%: 2212ms, 65%: 2226ms, 66%: 2245ms,
        67%: 2260ms, 68%: 2350ms, 69%: 2364ms, 70%: 2390ms, 71%: 2412ms, 72%: 2518ms, 73%: 2537ms, 74%: 2563ms, 75%: 2659ms, 76%: 2685ms, 77%: 2709ms,
        78%: 2800ms, 79%: 2867ms, 80%: 2980ms, 81%: 3004ms, 82%: 3111ms, 83%: 3148ms, 84%: 3259ms, 85%: 3312ms, 86%: 3447ms, 87%: 3580ms, 88%: 3728ms,
        89%: 3868ms, 90%: 4020ms, 91%: 4152ms, 92%: 4319ms, 93%: 4466ms, 94%: 4610ms, 95%: 4809ms, 96%: 5127ms, 97%: 5684ms, 98%: 6434ms, 99%: 7014ms}
  - name: 150–155 ms
    set: {cluster.raft.election_timeout: 150ms..155ms, cluster.raft.heartbeat: 75000us, faults.0.every: {uniform: [1s, 1075000us]}}
    published:
      mean: 566756us
      quantiles: {
        1%: 94ms, 2%: 100ms, 3%: 105ms, 4%: 112ms, 5%: 115ms, 6%: 119ms, 7%: 126ms, 8%: 134ms, 9%: 138ms, 10%: 146ms, 11%: 150ms,
        12%: 157ms, 13%: 165ms, 14%: 244ms, 15%: 248ms, 16%: 251ms, 17%: 254ms, 18%: 259ms, 19%: 261ms, 20%: 266ms, 21%: 269ms, 22%: 272ms,
        23%: 275ms, 24%: 278ms, 25%: 283ms, 26%: 287ms, 27%: 291ms, 28%: 294ms, 29%: 299ms, 30%: 303ms, 31%: 307ms, 32%: 312ms, 33%: 318ms,
        34%: 396ms, 35%: 399ms, 36%: 403ms, 37%: 406ms, 38%: 411ms, 39%: 416ms, 40%: 419ms, 41%: 422ms, 42%: 429ms, 43%: 433ms, 44%: 437ms,
        45%: 443ms, 46%: 447ms, 47%: 449ms, 48%: 454ms, 49%: 457ms, 50%: 460ms, 51%: 463ms, 52%: 465ms, 53%: 541ms, 54%: 550ms, 55%: 555ms,
        56%: 561ms, 57%: 565ms, 58%: 568ms, 59%: 573ms, 60%: 579ms, 61%: 582ms, 62%: 587ms, 63%: 590ms, 64%: 594ms, 65%: 599ms, 66%: 605ms,
        67%: 608ms, 68%: 617ms, 69%: 698ms, 70%: 704ms, 71%: 715ms, 72%: 721ms, 73%: 728ms, 74%: 736ms, 75%: 742ms, 76%: 750ms, 77%: 754ms,
        78%: 762ms, 79%: 769ms, 80%: 855ms, 81%: 873ms, 82%: 885ms, 83%: 892ms, 84%: 899ms, 85%: 910ms, 86%: 918ms, 87%: 1006ms, 88%: 1024ms,
        89%: 1042ms, 90%: 1053ms, 91%: 1061ms, 92%: 1081ms, 93%: 1182ms, 94%: 1209ms, 95%: 1310ms, 96%: 1375ms, 97%: 1509ms, 98%: 1648ms, 99%: 1826ms}
  - name: 150–175 ms
    set: {cluster.raft.election_timeout: 150ms..175ms, cluster.raft.heartbeat: 75000us, faults.0.every: {uniform: [1s, 1075000us]}}
    published:
      mean: 154198us
      quantiles: {
        1%: 87ms, 2%: 89ms, 3%: 90ms, 4%: 91ms, 5%: 92ms, 6%: 93ms, 7%: 94ms, 8%: 95ms, 9%: 96ms, 10%: 97ms, 11%: 98ms,
        12%: 98ms, 13%: 99ms, 14%: 100ms, 15%: 101ms, 16%: 102ms, 17%: 103ms, 18%: 103ms, 19%: 104ms, 20%: 105ms, 21%: 106ms, 22%: 107ms,
        23%: 108ms, 24%: 109ms, 25%: 109ms, 26%: 111ms, 27%: 111ms, 28%: 112ms, 29%: 113ms, 30%: 115ms, 31%: 115ms, 32%: 116ms, 33%: 117ms,
        34%: 118ms, 35%: 118ms, 36%: 119ms, 37%: 120ms, 38%: 121ms, 39%: 122ms, 40%: 123ms, 41%: 123ms, 42%: 124ms, 43%: 125ms, 44%: 126ms,
        45%: 127ms, 46%: 128ms, 47%: 129ms, 48%: 129ms, 49%: 130ms, 50%: 131ms, 51%: 132ms, 52%: 133ms, 53%: 134ms, 54%: 135ms, 55%: 135ms,
        56%: 136ms, 57%: 137ms, 58%: 138ms, 59%: 139ms, 60%: 139ms, 61%: 140ms, 62%: 141ms, 63%: 142ms, 64%: 143ms, 65%: 144ms, 66%: 144ms,
        67%: 145ms, 68%: 146ms, 69%: 147ms, 70%: 148ms, 71%: 149ms, 72%: 150ms, 73%: 151ms, 74%: 151ms, 75%: 152ms, 76%: 154ms, 77%: 155ms,
        78%: 156ms, 79%: 157ms, 80%: 158ms, 81%: 158ms, 82%: 159ms, 83%: 160ms, 84%: 161ms, 85%: 162ms, 86%: 164ms, 87%: 168ms, 88%: 242ms,
        89%: 262ms, 90%: 268ms, 91%: 278ms, 92%: 289ms, 93%: 298ms, 94%: 310ms, 95%: 321ms, 96%: 339ms, 97%: 436ms, 98%: 461ms, 99%: 563ms}
  - name: 150–200 ms
    set: {cluster.raft.election_timeout: 150ms..200ms, cluster.raft.heartbeat: 75000us, faults.0.every: {uniform: [1s, 1075000us]}}
    published:
      mean: 138036us
      quantiles: {
        1%: 88ms, 2%: 90ms, 3%: 91ms, 4%: 93ms, 5%: 95ms, 6%: 96ms, 7%: 97ms, 8%: 98ms, 9%: 99ms, 10%: 101ms, 11%: 102ms,
        12%: 103ms, 13%: 103ms, 14%: 105ms, 15%: 105ms, 16%: 106ms, 17%: 107ms, 18%: 108ms, 19%: 108ms, 20%: 109ms, 21%: 110ms, 22%: 110ms,
        23%: 112ms, 24%: 113ms, 25%: 113ms, 26%: 114ms, 27%: 114ms, 28%: 115ms, 29%: 115ms, 30%: 116ms, 31%: 117ms, 32%: 118ms, 33%: 119ms,
        34%: 119ms, 35%: 120ms, 36%: 120ms, 37%: 122ms, 38%: 122ms, 39%: 123ms, 40%: 124ms, 41%: 125ms, 42%: 126ms, 43%: 126ms, 44%: 127ms,
        45%: 128ms, 46%: 129ms, 47%: 130ms, 48%: 131ms, 49%: 131ms, 50%: 132ms, 51%: 133ms, 52%: 133ms, 53%: 135ms, 54%: 135ms, 55%: 137ms,
        56%: 137ms, 57%: 138ms, 58%: 139ms, 59%: 140ms, 60%: 142ms, 61%: 142ms, 62%: 143ms, 63%: 144ms, 64%: 144ms, 65%: 145ms, 66%: 146ms,
        67%: 147ms, 68%: 147ms, 69%: 148ms, 70%: 149ms, 71%: 150ms, 72%: 150ms, 73%: 151ms, 74%: 152ms, 75%: 153ms, 76%: 154ms, 77%: 155ms,
        78%: 156ms, 79%: 157ms, 80%: 157ms, 81%: 158ms, 82%: 159ms, 83%: 160ms, 84%: 161ms, 85%: 161ms, 86%: 162ms, 87%: 163ms, 88%: 164ms,
        89%: 165ms, 90%: 167ms, 91%: 168ms, 92%: 169ms, 93%: 170ms, 94%: 172ms, 95%: 174ms, 96%: 181ms, 97%: 256ms, 98%: 287ms, 99%: 328ms}
  - name: 150–300 ms
    set: {cluster.raft.election_timeout: 150ms..300ms, cluster.raft.heartbeat: 75000us, faults.0.every: {uniform: [1s, 1075000us]}}
    published:
      mean: 152246us
      quantiles: {
        1%: 92ms, 2%: 95ms, 3%: 98ms, 4%: 101ms, 5%: 102ms, 6%: 104ms, 7%: 106ms, 8%: 108ms, 9%: 109ms, 10%: 111ms, 11%: 112ms,
        12%: 114ms, 13%: 115ms, 14%: 116ms, 15%: 117ms, 16%: 118ms, 17%: 119ms, 18%: 120ms, 19%: 122ms, 20%: 122ms, 21%: 124ms, 22%: 125ms,
        23%: 126ms, 24%: 127ms, 25%: 128ms, 26%: 129ms, 27%: 130ms, 28%: 130ms, 29%: 131ms, 30%: 132ms, 31%: 133ms, 32%: 134ms, 33%: 135ms,
        34%: 137ms, 35%: 137ms, 36%: 138ms, 37%: 139ms, 38%: 140ms, 39%: 141ms, 40%: 142ms, 41%: 143ms, 42%: 144ms, 43%: 144ms, 44%: 145ms,
        45%: 146ms, 46%: 147ms, 47%: 147ms, 48%: 148ms, 49%: 148ms, 50%: 150ms, 51%: 151ms, 52%: 152ms, 53%: 153ms, 54%: 154ms, 55%: 154ms,
        56%: 156ms, 57%: 156ms, 58%: 157ms, 59%: 158ms, 60%: 159ms, 61%: 160ms, 62%: 161ms, 63%: 161ms, 64%: 162ms, 65%: 163ms, 66%: 164ms,
        67%: 165ms, 68%: 166ms, 69%: 167ms, 70%: 167ms, 71%: 168ms, 72%: 169ms, 73%: 170ms, 74%: 171ms, 75%: 172ms, 76%: 173ms, 77%: 174ms,
        78%: 176ms, 79%: 177ms, 80%: 178ms, 81%: 179ms, 82%: 180ms, 83%: 181ms, 84%: 182ms, 85%: 185ms, 86%: 186ms, 87%: 188ms, 88%: 189ms,
        89%: 192ms, 90%: 194ms, 91%: 197ms, 92%: 198ms, 93%: 200ms, 94%: 203ms, 95%: 207ms, 96%: 211ms, 97%: 216ms, 98%: 221ms, 99%: 235ms}
  - name: fixed
    set: {cluster.raft.election_timeout: 150ms..155ms, cluster.raft.heartbeat: 75000us, faults.0.every: {uniform: [1s, 1075000us]}, cluster.raft.candidate_timeout: 23ms..46ms}
    gate: {}
    published:
      mean: 172740us
      quantiles: {
        1%: 92ms, 2%: 100ms, 3%: 104ms, 4%: 109ms, 5%: 114ms, 6%: 116ms, 7%: 118ms, 8%: 121ms, 9%: 123ms, 10%: 124ms, 11%: 125ms,
        12%: 127ms, 13%: 129ms, 14%: 130ms, 15%: 131ms, 16%: 133ms, 17%: 134ms, 18%: 135ms, 19%: 136ms, 20%: 137ms, 21%: 137ms, 22%: 139ms,
        23%: 139ms, 24%: 141ms, 25%: 142ms, 26%: 144ms, 27%: 145ms, 28%: 145ms, 29%: 146ms, 30%: 147ms, 31%: 148ms, 32%: 149ms, 33%: 150ms,
        34%: 151ms, 35%: 152ms, 36%: 153ms, 37%: 154ms, 38%: 155ms, 39%: 155ms, 40%: 156ms, 41%: 157ms, 42%: 158ms, 43%: 159ms, 44%: 160ms,
        45%: 161ms, 46%: 161ms, 47%: 163ms, 48%: 164ms, 49%: 165ms, 50%: 166ms, 51%: 168ms, 52%: 169ms, 53%: 171ms, 54%: 171ms, 55%: 172ms,
        56%: 173ms, 57%: 174ms, 58%: 175ms, 59%: 176ms, 60%: 177ms, 61%: 178ms, 62%: 179ms, 63%: 179ms, 64%: 181ms, 65%: 182ms, 66%: 182ms,
        67%: 183ms, 68%: 185ms, 69%: 186ms, 70%: 186ms, 71%: 188ms, 72%: 189ms, 73%: 190ms, 74%: 190ms, 75%: 191ms, 76%: 192ms, 77%: 193ms,
        78%: 195ms, 79%: 196ms, 80%: 197ms, 81%: 198ms, 82%: 200ms, 83%: 202ms, 84%: 204ms, 85%: 205ms, 86%: 207ms, 87%: 210ms, 88%: 212ms,
        89%: 214ms, 90%: 216ms, 91%: 219ms, 92%: 224ms, 93%: 233ms, 94%: 260ms, 95%: 281ms, 96%: 293ms, 97%: 309ms, 98%: 321ms, 99%: 341ms}
  - name: expo
    set: {cluster.raft.election_timeout: 150ms..155ms, cluster.raft.heartbeat: 75000us, faults.0.every: {uniform: [1s, 1075000us]}, cluster.raft.backoff: true}
    gate: {}
    published:
      mean: 491473us
      quantiles: {
        1%: 93ms, 2%: 99ms, 3%: 102ms, 4%: 109ms, 5%: 112ms, 6%: 116ms, 7%: 119ms, 8%: 125ms, 9%: 130ms, 10%: 134ms, 11%: 140ms,
        12%: 146ms, 13%: 151ms, 14%: 155ms, 15%: 166ms, 16%: 241ms, 17%: 246ms, 18%: 252ms, 19%: 255ms, 20%: 261ms, 21%: 267ms, 22%: 270ms,
        23%: 275ms, 24%: 280ms, 25%: 282ms, 26%: 286ms, 27%: 289ms, 28%: 294ms, 29%: 298ms, 30%: 301ms, 31%: 305ms, 32%: 308ms, 33%: 313ms,
        34%: 389ms, 35%: 401ms, 36%: 404ms, 37%: 408ms, 38%: 411ms, 39%: 414ms, 40%: 419ms, 41%: 423ms, 42%: 426ms, 43%: 431ms, 44%: 433ms,
        45%: 437ms, 46%: 440ms, 47%: 444ms, 48%: 450ms, 49%: 454ms, 50%: 457ms, 51%: 460ms, 52%: 464ms, 53%: 466ms, 54%: 471ms, 55%: 545ms,
        56%: 553ms, 57%: 557ms, 58%: 559ms, 59%: 561ms, 60%: 564ms, 61%: 566ms, 62%: 569ms, 63%: 572ms, 64%: 575ms, 65%: 578ms, 66%: 581ms,
        67%: 583ms, 68%: 585ms, 69%: 591ms, 70%: 595ms, 71%: 599ms, 72%: 602ms, 73%: 606ms, 74%: 607ms, 75%: 612ms, 76%: 614ms, 77%: 615ms,
        78%: 618ms, 79%: 622ms, 80%: 704ms, 81%: 715ms, 82%: 724ms, 83%: 735ms, 84%: 748ms, 85%: 753ms, 86%: 760ms, 87%: 768ms, 88%: 851ms,
        89%: 869ms, 90%: 882ms, 91%: 890ms, 92%: 899ms, 93%: 909ms, 94%: 924ms, 95%: 938ms, 96%: 1037ms, 97%: 1062ms, 98%: 1189ms, 99%: 1321ms}
  - name: combo
    set: {cluster.raft.election_timeout: 150ms..155ms, cluster.raft.heartbeat: 75000us, faults.0.every: {uniform: [1s, 1075000us]}, cluster.raft.candidate_timeout: 23ms..46ms, cluster.raft.backoff: true}
    gate: {}
    published:
      mean: 183952us
      quantiles: {
        1%: 91ms, 2%: 96ms, 3%: 101ms, 4%: 110ms, 5%: 114ms, 6%: 117ms, 7%: 119ms, 8%: 121ms, 9%: 123ms, 10%: 124ms, 11%: 126ms,
        12%: 127ms, 13%: 128ms, 14%: 131ms, 15%: 132ms, 16%: 133ms, 17%: 133ms, 18%: 134ms, 19%: 135ms, 20%: 136ms, 21%: 137ms, 22%: 138ms,
        23%: 139ms, 24%: 140ms, 25%: 143ms, 26%: 144ms, 27%: 145ms, 28%: 146ms, 29%: 147ms, 30%: 148ms, 31%: 150ms, 32%: 151ms, 33%: 152ms,
        34%: 153ms, 35%: 154ms, 36%: 155ms, 37%: 156ms, 38%: 159ms, 39%: 160ms, 40%: 161ms, 41%: 163ms, 42%: 164ms, 43%: 165ms, 44%: 167ms,
        45%: 168ms, 46%: 169ms, 47%: 172ms, 48%: 174ms, 49%: 175ms, 50%: 175ms, 51%: 176ms, 52%: 178ms, 53%: 179ms, 54%: 180ms, 55%: 181ms,
        56%: 182ms, 57%: 184ms, 58%: 185ms, 59%: 186ms, 60%: 187ms, 61%: 188ms, 62%: 190ms, 63%: 191ms, 64%: 192ms, 65%: 194ms, 66%: 195ms,
        67%: 196ms, 68%: 199ms, 69%: 201ms, 70%: 204ms, 71%: 206ms, 72%: 207ms, 73%: 209ms, 74%: 212ms, 75%: 214ms, 76%: 216ms, 77%: 218ms,
        78%: 220ms, 79%: 223ms, 80%: 225ms, 81%: 228ms, 82%: 233ms, 83%: 235ms, 84%: 238ms, 85%: 241ms, 86%: 244ms, 87%: 247ms, 88%: 249ms,
        89%: 252ms, 90%: 259ms, 91%: 265ms, 92%: 271ms, 93%: 280ms, 94%: 290ms, 95%: 303ms, 96%: 310ms, 97%: 317ms, 98%: 326ms, 99%: 337ms}
order:
  - {cases: [fixed, combo, expo, 150–155 ms]}
  - {cases: [150–175 ms, 150–155 ms, 150–151 ms]}
