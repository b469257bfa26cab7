using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace OrderService.Tests;

public sealed class PaymentTests : ShopTestKit
{
    [Fact]
    public async Task Each_event_is_booked_once_by_the_handler_of_its_type()
    {
        var host = await StartHostAsync(Network[0], services => services.AddPayments());
        var payments = Network[1].Flood.Topic<PaymentEvent>(Topics.Payments);

        await payments.PublishAsync(new Paid(1, 600));
        await payments.PublishAsync(new Paid(1, 600));
        await payments.PublishAsync(new Paid(2, 300));
        await payments.PublishAsync(new Refunded(2, 100));

        await ExpectRevenueAsync(host, 800);
    }

    [Fact]
    public async Task Report_moves_to_another_instance_when_its_node_is_killed()
    {
        Database.AddLedgerEntry(1, "payment", 600);
        await ExpectRevenueAsync(await StartHostAsync(Network[2], services => services.AddPayments()), 600);
        var survivor = await StartHostAsync(Network[0], services => services.AddPayments());

        await Network.KillAsync(2);
        Database.AddLedgerEntry(2, "payment", 300);

        await ExpectRevenueAsync(survivor, 900);
    }

    private Task ExpectRevenueAsync(IHost host, long cents) => EventuallyAsync(async () =>
        await host.Services.GetRequiredService<IFloodMap<long>>().GetValueOrDefaultAsync(RevenueReport.Key) == cents);
}
