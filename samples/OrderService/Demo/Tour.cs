using System.Diagnostics;
using System.Runtime.InteropServices;

namespace OrderService.Demo;

/// <summary>An HTTP client that demonstrates each feature on a <see cref="LocalCluster"/>.</summary>
internal sealed class Tour(LocalCluster cluster, HttpClient http, CancellationToken stop)
{
    private static readonly string[] s_products = ["coffee", "tea", "cocoa", "espresso"];
    private static readonly string[] s_customers = ["Ann", "Bilal", "Chen", "Dana", "Emil", "Farah", "Gus", "Hana"];
    private static readonly int[] s_instances = [.. Enumerable.Range(0, LocalCluster.Size)];

    private int _orders;

    /// <param name="once">True to exit after the tour. Otherwise traffic continues until Ctrl+C.</param>
    public static async Task<int> RunAsync(bool once)
    {
        using var stop = new CancellationTokenSource();
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await using var cluster = new LocalCluster();
        var tour = new Tour(cluster, http, stop.Token);
        try
        {
            await tour.StartAsync();
            await tour.ShowBroadcastAsync();
            await tour.ShowFlagsAsync();
            await tour.ShowFailoverAsync();
            await tour.ShowDeadLetterAsync();
            await tour.ShowPaymentsAsync();
            if (!once) await tour.GenerateTrafficAsync();
        }
        catch (Exception) when (stop.IsCancellationRequested)
        {
            Console.WriteLine("Stopping.");
        }
        catch (TimeoutException e)
        {
            Console.Error.WriteLine(e.Message);
            foreach (var log in s_instances.Select(cluster.LogFile).Where(File.Exists))
                Console.Error.WriteLine($"{log}:\n{await File.ReadAllTextAsync(log)}");
            return 1;
        }
        return 0;

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }
    }

    private async Task StartAsync()
    {
        foreach (var instance in s_instances) cluster.Start(instance);
        foreach (var instance in s_instances)
        {
            await WaitUntilReadyAsync(instance);
            Console.WriteLine(
                $"{LocalCluster.Name(instance)}: dashboard {cluster.Url(instance)}/flood/, "
                + $"log {cluster.LogFile(instance)}");
        }
        foreach (var product in s_products) await SendAsync(0, HttpMethod.Put, $"/prices/{product}?cents=300");
    }

    private async Task ShowBroadcastAsync()
    {
        await WaitForPriceAsync(300); // fills each instance's cache
        await SendAsync(0, HttpMethod.Put, "/prices/tea?cents=350");
        await WaitForPriceAsync(350);
        Console.WriteLine("Broadcast: instance-1 changed the price of tea, and all 3 caches return 350.");

        Task WaitForPriceAsync(long cents) => Task.WhenAll(s_instances.Select(instance => WaitAsync(
            $"the price {cents}",
            async () => (await GetAsync<PriceCacheActor.Price>(instance, "/prices/tea")).Cents == cents)));
    }

    private async Task ShowFlagsAsync()
    {
        await SendAsync(1, HttpMethod.Put, $"/flags/{Storefront.BulkOrders}?enabled=true");
        foreach (var instance in s_instances)
        {
            await WaitAsync("the flag", async () =>
                (await GetAsync<Dictionary<string, bool>>(instance, "/flags")).ContainsKey(Storefront.BulkOrders));
        }
        Console.WriteLine($"Feature flag: instance-2 enabled {Storefront.BulkOrders} on all 3 instances.");
    }

    private async Task ShowFailoverAsync()
    {
        for (var i = 0; i < 30; i++) await PlaceOrderAsync();
        await cluster.KillAsync(2);
        for (var i = 0; i < 30; i++) await PlaceOrderAsync();
        await WaitForInvoicesAsync();
        Console.WriteLine($"Job queue: instance-3 was killed, and all {_orders} orders have an invoice.");
        cluster.Start(2);
        await WaitUntilReadyAsync(2);
        Console.WriteLine("Restart: instance-3 has caught up.");
    }

    private async Task ShowDeadLetterAsync()
    {
        await PlaceOrderAsync("matcha");
        string[] reasons = [];
        await WaitAsync("a dead letter", async () => (reasons = await GetAsync<string[]>(0, "/dead-letters")) is [_]);
        Console.WriteLine($"Dead letter: {reasons[0]}");
        await SendAsync(0, HttpMethod.Put, "/prices/matcha?cents=450");
        await SendAsync(0, HttpMethod.Post, "/dead-letters/retry");
        await WaitForInvoicesAsync();
        Console.WriteLine($"Retry: matcha has a price now, and all {_orders} orders have an invoice.");
    }

    private async Task ShowPaymentsAsync()
    {
        await SendAsync(0, HttpMethod.Post, "/orders/1/payment?cents=600");
        await SendAsync(1, HttpMethod.Post, "/orders/1/refund?cents=100");
        foreach (var instance in s_instances)
            await WaitAsync("the revenue", async () => await GetAsync<long>(instance, "/revenue") == 500);
        Console.WriteLine("Payments: 600 cents were paid and 100 refunded, and all 3 instances report 500.");
    }

    private async Task GenerateTrafficAsync()
    {
        Console.WriteLine("Orders keep arriving. Open a dashboard, or press Ctrl+C to stop.");
        while (true)
        {
            await PlaceOrderAsync();
            if (Random.Shared.Next(6) == 0)
            {
                var path = $"/prices/{Pick(s_products)}?cents={Random.Shared.Next(250, 500)}";
                await SendAsync(Pick(s_instances), HttpMethod.Put, path);
            }
            await Task.Delay(Random.Shared.Next(20, 300), stop);
        }
    }

    /// <summary>Tries the instances in turn until one accepts the order, as a load balancer would.</summary>
    private Task PlaceOrderAsync(string? product = null)
    {
        var order = new Order(++_orders, Pick(s_customers), product ?? Pick(s_products), Random.Shared.Next(1, 20));
        var attempt = order.Id;
        return WaitAsync($"an instance to accept order {order.Id}", async () =>
        {
            var url = $"{cluster.Url(attempt++ % LocalCluster.Size)}/orders";
            using var response = await http.PostAsJsonAsync(url, order, stop);
            return response.IsSuccessStatusCode;
        });
    }

    private Task WaitForInvoicesAsync() =>
        WaitAsync($"{_orders} invoices", async () => await GetAsync<long>(0, "/invoices/count") == _orders);

    private Task WaitUntilReadyAsync(int instance) => SendAsync(instance, HttpMethod.Get, "/ready");

    private async Task<T> GetAsync<T>(int instance, string path) =>
        (await http.GetFromJsonAsync<T>(cluster.Url(instance) + path, stop))!;

    private Task SendAsync(int instance, HttpMethod method, string path) =>
        WaitAsync($"{method} {path} on {LocalCluster.Name(instance)}", async () =>
        {
            using var request = new HttpRequestMessage(method, cluster.Url(instance) + path);
            using var response = await http.SendAsync(request, stop);
            return response.IsSuccessStatusCode;
        });

    private async Task WaitAsync(string what, Func<Task<bool>> condition)
    {
        var lastError = "";
        for (var waited = Stopwatch.StartNew(); waited.Elapsed < TimeSpan.FromMinutes(2); await Task.Delay(100, stop))
        {
            try
            {
                if (await condition()) return;
            }
            catch (HttpRequestException e)
            {
                lastError = $" The last error was: {e.Message}"; // the instance is starting or has been killed
            }
        }
        throw new TimeoutException($"Timed out waiting for {what}.{lastError}");
    }

    private static T Pick<T>(T[] values) => values[Random.Shared.Next(values.Length)];
}
